/// How a gRPC call has ended.
package struct CallStatus: Hashable, Sendable {
    package enum Code: Int, Sendable {
        case ok, cancelled, unknown, invalidArgument, deadlineExceeded, notFound, alreadyExists
        case permissionDenied, resourceExhausted, failedPrecondition, aborted, outOfRange, unimplemented
        case internalError, unavailable, dataLoss, unauthenticated
    }

    package var code: Code
    var message: String

    package init(code: Code, message: String) { (self.code, self.message) = (code, message) }
}

/// Why one attempt has no answer.
package enum AttemptFailure: Error, Hashable {
    /// No server has begun to work on the request.
    case notSent(String)
    /// A server may have the request.
    case lost(String)
    /// The request was not sent, and waiting for the deadline would not help. Only `SynodTesting` knows that.
    case unreachable(String)
    case status(CallStatus)
    case answerTooLarge(Int)
    case cancelled
    case closed

    package var reason: String {
        switch self {
        case .notSent(let reason), .lost(let reason), .unreachable(let reason): reason
        case .status(let status): status.message.isEmpty ? "gRPC status \(status.code)" : status.message
        case .answerTooLarge(let bytes): "a response of \(bytes) bytes is larger than `answerBytesLimit`"
        case .cancelled: "cancelled"
        case .closed: ClientError.closed.message
        }
    }
}

/// What a call begins with.
package struct CallHead: Sendable {
    package var path: String
    package var metadata: [(name: String, value: String)] = []
    /// Whether the caller may make the call again when it cannot tell what became of it.
    var isRepeatable: Bool
    /// Whether the call renews or releases a lease or a lock. Such a call may use the reserved streams.
    var isUrgent: Bool = false
    /// Whether the call counts toward ``ClientSettings/maxConcurrentCalls``.
    var isLimited: Bool = false
    /// Only the responses are a stream. Current gRPC servers begin such a call when its request side has ended.
    package var hasOneRequest: Bool = false
}

extension CallHead {
    package init(once path: String, metadata: [(name: String, value: String)]) {
        self.init(path: path, metadata: metadata, isRepeatable: false)
    }
}
