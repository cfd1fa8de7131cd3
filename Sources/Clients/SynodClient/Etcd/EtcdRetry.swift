/// What a client does about an attempt that has failed. A write is only ever sent again where no server has begun with it.
enum EtcdRetry: Equatable {
    case again
    /// Again, with a new token.
    case logIn
    case fail(ClientError)

    /// etcd's refusals from before it proposes anything. Only their texts tell them from failures in the middle of a write.
    private static let untouched = [
        "no leader", "too many requests", "rpc not supported for learner", "not capable",
    ]
    private static let staleToken = [
        "invalid auth token", "revision of auth store is old", "user name is empty",
    ]

    init(after failure: AttemptFailure, isRepeatable: Bool, hasUser: Bool) {
        let inDoubt = isRepeatable ? Self.again : .fail(ClientError(.outcomeUnknown, failure.reason))
        switch failure {
        case .notSent: self = .again
        case .unreachable(let reason): self = .fail(ClientError(.unavailable, reason))
        case .lost, .cancelled: self = inDoubt
        case .closed: self = .fail(.closed)
        case .answerTooLarge: self = .fail(ClientError(.overLimit, failure.reason))
        case .status(let status):
            func says(_ texts: [String]) -> Bool {
                texts.contains { status.message.hasSuffix("etcdserver: " + $0) }
            }
            if says(Self.staleToken) {
                self = hasUser ? .logIn : .fail(ClientError(.denied, status.message))
            } else if says(Self.untouched) {
                self = .again
            } else {
                self = Self.code(of: status).map { .fail(ClientError($0, status.message)) } ?? inDoubt
            }
        }
    }

    /// Nil where the status leaves open what the server has done.
    private static func code(of status: CallStatus) -> ClientError.Code? {
        if status.message.hasSuffix("required revision has been compacted") { return .compacted }
        if status.message.hasSuffix("requested lease not found") { return .expired }
        if status.message.hasSuffix("lease already exists") { return .alreadyExists }
        if status.message.contains("authentication failed") { return .denied }
        if status.message.hasSuffix("request is too large") { return .overLimit }
        switch status.code {
        case .invalidArgument, .failedPrecondition, .outOfRange, .unimplemented: return .invalid
        case .permissionDenied, .unauthenticated: return .denied
        case .notFound: return .notFound
        case .alreadyExists: return .alreadyExists
        case .resourceExhausted: return .overLimit
        case .dataLoss: return .serverFailure
        case .ok, .cancelled, .unknown, .deadlineExceeded, .aborted, .internalError, .unavailable: return nil
        }
    }
}
