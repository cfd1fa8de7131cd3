#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// Why a call has failed. A call whose task is cancelled throws `CancellationError`; a write may then take effect or not.
public struct ClientError: Error, Hashable, Sendable, CustomStringConvertible {
    /// What a program can do about an error. Later versions may have more codes.
    public struct Code: Hashable, Sendable, CustomStringConvertible {
        public let description: String

        /// No server has carried the call out before its deadline. Nothing was changed.
        public static let unavailable = Code(description: "unavailable")
        /// A write was sent and no answer came. It may have taken effect, or may still do so.
        public static let outcomeUnknown = Code(description: "outcome unknown")
        /// The revision is no longer in the store's history; see ``ClientError/compactRevision``.
        public static let compacted = Code(description: "compacted")
        /// The lease or session is over, or could not be renewed in time.
        public static let expired = Code(description: "expired")
        /// The lock or the lead is no longer the caller's.
        public static let superseded = Code(description: "superseded")
        /// The name or the password is wrong, or the user lacks a right.
        public static let denied = Code(description: "denied")
        public static let notFound = Code(description: "not found")
        public static let alreadyExists = Code(description: "already exists")
        /// A generation that the call names is not the present one, or a directory is not empty.
        public static let conflict = Code(description: "conflict")
        /// The handle is closed or poisoned, or its node was deleted.
        public static let invalidHandle = Code(description: "invalid handle")
        /// A size, a quota or the server's disk does not allow it.
        public static let overLimit = Code(description: "over a limit")
        /// The call or a setting cannot be right.
        public static let invalid = Code(description: "invalid")
        /// A lock, a permit, a barrier or a queue item did not become available within the `timeout`.
        public static let timedOut: Code = Code(description: "timed out")
        /// A stored value does not have the form that the call expects.
        public static let undecodable: Code = Code(description: "undecodable")
        /// The client was closed.
        public static let closed = Code(description: "closed")
        /// The server has failed, or has answered what this library does not understand.
        public static let serverFailure = Code(description: "server failure")
    }

    public let code: Code
    public let message: String
    /// The earliest revision that the store still has. A watch that ends with ``Code/compacted`` names it.
    public let compactRevision: Int64?

    public init(_ code: Code, _ message: String, compactRevision: Int64? = nil) {
        self.code = code
        self.message = message
        self.compactRevision = compactRevision
    }

    public var description: String { "\(code): \(message)" }

    /// Whether the cause is an outage or a lost lease or lock, so that starting over can succeed. After
    /// `outcomeUnknown`, that can repeat a write.
    public var isTransient: Bool { [.unavailable, .outcomeUnknown, .expired, .superseded].contains(code) }

    static let closed = ClientError(.closed, "the client was closed")
}

extension ClientError: LocalizedError {
    public var errorDescription: String? { description }
}
