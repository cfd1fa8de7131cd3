import Automata

/// What is wrong with a request before anybody has looked at the tree. Apache's server tells the same kinds apart, and
/// clients see them by the code and by whether the connection goes on.
enum RequestFault: ByteReadingError, Hashable {
    /// Bytes that are no record of the kind that the opcode names.
    case malformed
    /// One `multi` asks for changes and for reads.
    case mixedKinds
    /// A record that can be read and asks for something that there is not: flags of no kind of node, a time to live
    /// that is none.
    case badArguments
    /// Nothing that a client may ask.
    case unknownOpcode
    /// What is to say who the client is cannot be read.
    case malformedCredentials
    /// The client has exceeded its rate limit.
    case throttled

    /// What follows for the connection.
    enum Ending: Hashable {
        case staysOpen, closesAfterReply, closesAtOnce
    }

    static var truncated: RequestFault { .malformed }
    static func trailingBytes(_ count: Int) -> RequestFault { .malformed }

    var error: ZooKeeperError {
        switch self {
        case .malformed, .mixedKinds: .marshallingError
        case .badArguments: .badArguments
        case .unknownOpcode: .unimplemented
        case .throttled: .throttled
        case .malformedCredentials: .authenticationFailed
        }
    }

    var ending: Ending {
        switch self {
        case .malformed, .mixedKinds, .badArguments, .throttled: .staysOpen
        case .unknownOpcode: .closesAfterReply
        case .malformedCredentials: .closesAtOnce
        }
    }
}
