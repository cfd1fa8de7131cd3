import NIOCore

extension Channel {
    func close(after pieces: [ByteBuffer]) {
        let writes: [EventLoopFuture<Void>] = pieces.filter { $0.readableBytes > 0 }.map { write($0) }
        flush()
        EventLoopFuture.andAllComplete(writes, on: eventLoop).whenComplete { _ in self.close(promise: nil) }
    }

    func close(in delay: TimeAmount) {
        let timer: Scheduled<Void> = eventLoop.scheduleTask(in: delay) { self.close(promise: nil) }
        closeFuture.whenComplete { _ in timer.cancel() }
    }
}
