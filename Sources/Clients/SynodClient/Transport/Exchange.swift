import NIOCore
import NIOHTTP2

/// How a gRPC call has ended.
struct CallStatus: Hashable, Sendable {
    enum Code: Int {
        case ok, cancelled, unknown, invalidArgument, deadlineExceeded, notFound, alreadyExists
        case permissionDenied, resourceExhausted, failedPrecondition, aborted, outOfRange, unimplemented
        case internalError, unavailable, dataLoss, unauthenticated
    }

    var code: Code
    var message: String
}

/// Why one attempt has no answer.
enum AttemptFailure: Error, Hashable {
    /// No server has begun to work on the request.
    case notSent(String)
    /// A server may have the request.
    case lost(String)
    case status(CallStatus)
    case answerTooLarge(Int)
    case cancelled
    case closed

    var reason: String {
        switch self {
        case .notSent(let reason), .lost(let reason): reason
        case .status(let status): status.message.isEmpty ? "gRPC status \(status.code)" : status.message
        case .answerTooLarge(let bytes): "a response of \(bytes) bytes is larger than `answerBytesLimit`"
        case .cancelled: "cancelled"
        case .closed: ClientError.closed.message
        }
    }
}

/// What a call begins with.
struct CallHead: Sendable {
    var path: String
    var metadata: [(name: String, value: String)] = []
    /// Whether the caller may make the call again when it cannot tell what became of it.
    var isRepeatable: Bool
    /// Whether the call renews or releases a lease or a lock. Such a call may use the reserved streams.
    var isUrgent: Bool = false
}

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
