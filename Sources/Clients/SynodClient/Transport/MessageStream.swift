import NIOCore
import Synchronization

/// A `CallStream` on a socket.
final class MessageStream: CallStream {
    private let exchange: StreamExchange
    private let transport: Transport

    /// Waits for a connection as long as it takes.
    init(_ head: CallHead, first message: [UInt8], over transport: Transport) {
        let exchange = StreamExchange(head, first: message, deadline: .distantFuture, isStream: true)
        (self.exchange, self.transport) = (exchange, transport)
        transport.loop.execute { transport.start(exchange) }
    }

    deinit { cancel() }

    func send(_ message: [UInt8]) {
        transport.loop.execute { [exchange] in
            guard !exchange.isOver else { return }
            exchange.unsent.append(message)
            exchange.connection?.sendUnsent(of: exchange)
        }
    }

    func cancel() { transport.loop.execute { [transport, exchange] in transport.end(exchange, .cancelled) } }

    func giveUp(_ reason: String) {
        transport.loop.execute { [transport, exchange] in transport.giveUp(exchange, reason) }
    }

    func next() async throws(AttemptFailure) -> [[UInt8]] {
        while true {
            let (taken, wasFull) = exchange.inbox.withLock { inbox in
                let wasFull = inbox.isFull
                return (inbox.take(), wasFull)
            }
            if wasFull {
                transport.loop.execute { [exchange] in exchange.connection?.openWindow(of: exchange) }
            }
            if let taken { return try taken.get() }
            await withTaskCancellationHandler {
                await withCheckedContinuation { waiter in
                    exchange.inbox.withLock { inbox in
                        if inbox.messages.isEmpty, inbox.end == nil {
                            inbox.waiter = waiter
                        } else {
                            waiter.resume()
                        }
                    }
                }
            } onCancel: {
                cancel()
            }
        }
    }
}

private final class StreamExchange: Exchange, @unchecked Sendable {
    struct Inbox {
        var messages: [[UInt8]] = []
        var bytes = 0
        var end: AttemptFailure?
        var waiter: CheckedContinuation<Void, Never>?

        /// From here on flow control holds the server back, so a slow reader costs a bounded amount of memory.
        var isFull: Bool { bytes >= Connection.streamWindowBytes }

        mutating func take() -> Result<[[UInt8]], AttemptFailure>? {
            guard !messages.isEmpty else { return end.map { .failure($0) } }
            defer { (messages, bytes) = ([], 0) }
            return .success(messages)
        }
    }

    /// Shared with the reader's task.
    let inbox = Mutex(Inbox())

    override var wantsMore: Bool { inbox.withLock { !$0.isFull } }

    override func onMessage(_ message: [UInt8]) {
        inbox.withLock { inbox in
            inbox.messages.append(message)
            inbox.bytes += message.count
            return inbox.waiter.take()
        }?.resume()
    }

    override func onEnd(_ failure: AttemptFailure?) {
        inbox.withLock { inbox in
            inbox.end = failure ?? .lost("the server ended the stream")
            return inbox.waiter.take()
        }?.resume()
    }
}
