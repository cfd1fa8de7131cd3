import NIOCore
import NIOHTTP2

/// One attempt of a call, on one stream of one connection. Only the transport's event loop uses it, unless a subclass says otherwise.
class Exchange: @unchecked Sendable {
    let head: CallHead
    let deadline: NIODeadline
    let isStream: Bool
    /// Messages that wait for a connection.
    var unsent: [[UInt8]]
    weak var connection: Connection?
    var stream: HTTP2StreamID?
    /// The beginning of a message whose rest is under way.
    var partial: ByteBuffer?
    /// What the server has sent since the stream's window was last opened again.
    var unacknowledgedBytes = 0
    private(set) var isOver = false

    init(_ head: CallHead, first message: [UInt8], deadline: NIODeadline, isStream: Bool) {
        self.head = head
        self.deadline = deadline
        self.isStream = isStream
        unsent = [message]
    }

    /// Whether the receiver keeps up, so that the server may send more.
    var wantsMore: Bool { true }

    func onMessage(_ message: [UInt8]) {}
    func onEnd(_ failure: AttemptFailure?) {}

    final func end(_ failure: AttemptFailure?) {
        guard !isOver else { return }
        isOver = true
        onEnd(failure)
    }
}

/// A request and its one answer.
final class UnaryExchange: Exchange, @unchecked Sendable {
    var waiter: CheckedContinuation<Result<[UInt8], AttemptFailure>, Never>?
    private var answer: [UInt8]?

    override func onMessage(_ message: [UInt8]) { answer = message }

    override func onEnd(_ failure: AttemptFailure?) {
        let result: Result<[UInt8], AttemptFailure> =
            if let failure { .failure(failure) } else if let answer { .success(answer) } else {
                .failure(.lost("the server ended the call without a response"))
            }
        waiter.take()?.resume(returning: result)
    }
}
