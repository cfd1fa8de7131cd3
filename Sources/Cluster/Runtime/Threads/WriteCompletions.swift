import CLinux
import Glibc
import NIOCore
import NIOPosix
import Synchronization

/// Event counters that the operating system raises when the log's disk has ended a write, one for each event loop that has
/// begun any.
final class WriteCompletions: Sendable {
    private struct Bell {
        let counter: Int32
        /// Nil until the event loop listens to it.
        var channel: (any Channel)?
    }

    private let bells = Mutex([ObjectIdentifier: Bell]())

    /// The counter of the event loop that the caller runs on, which calls `onRing` with it whenever it was raised. Nil on other
    /// threads, and as long as the event loop does not listen yet.
    func counter(onRing: @escaping @Sendable (Int32) -> Void) -> Int32? {
        guard let loop = MultiThreadedEventLoopGroup.currentEventLoop else { return nil }
        let bell = bells.withLock { $0[ObjectIdentifier(loop)] }
        if bell == nil { hang(on: loop, onRing) }
        return bell?.channel == nil ? nil : bell?.counter
    }

    private func hang(on loop: any EventLoop, _ onRing: @escaping @Sendable (Int32) -> Void) {
        let counter = linux_event_counter()
        guard counter >= 0 else { return }
        let key = ObjectIdentifier(loop)
        bells.withLock { $0[key] = Bell(counter: counter) }
        NIOPipeBootstrap(group: loop)
            .channelOption(.recvAllocator, value: FixedSizeRecvByteBufferAllocator(capacity: 16))
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(BellHandler { onRing(counter) })
                }
            }
            .takingOwnershipOfDescriptor(input: counter)
            .whenComplete { result in
                switch result {
                case .success(let channel):
                    self.bells.withLock { $0[key]?.channel = channel }
                    channel.closeFuture.whenComplete { _ in
                        self.bells.withLock { $0[key] = nil }
                    }
                case .failure:
                    close(counter)
                    self.bells.withLock { $0[key] = nil }
                }
            }
    }

    /// To be called when no write is under way.
    func takeDown() {
        for bell in bells.withLock({ Array($0.values) }) { bell.channel?.close(promise: nil) }
    }
}

private final class BellHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let onRing: @Sendable () -> Void

    init(_ onRing: @escaping @Sendable () -> Void) { self.onRing = onRing }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) { onRing() }
}
