// The responses that describe keys, locks and requests.

/// The response to `usage`.
package struct AdminUsage: AdminMessage {
    package struct Prefix: AdminMessage {
        package let prefix: String
        package let keys, bytes, historyBytes: Int
    }

    package struct API: AdminMessage {
        package let api: String
        package let keys, bytes, historyBytes, usageBytes: Int
        package let quotaBytes: Int?
        package let exact, truncated: Bool
        package let prefixes: [Prefix]
    }

    package let apis: [API]
}

/// The response to `locks`.
package struct AdminLocks: AdminMessage {
    package struct Contender: AdminMessage {
        package let owner: String
        package let shared: Bool
        package let fencingToken: Int?
    }

    package struct Lock: AdminMessage {
        package let api, name: String
        package let holderCount: Int
        /// Nil for Consul, which does not record its waiters.
        package let waiterCount: Int?
        package let holders, waiters: [Contender]
    }

    /// A Chubby client that has not acknowledged an invalidation.
    package struct Blocker: AdminMessage {
        package let owner: String
        /// Nil if it holds up all writes after a fail-over.
        package let path: String?
        package let waitedMilliseconds: Int
    }

    package let locks: [Lock]
    package let truncated: Bool
    package let chubbyBlockers: [Blocker]
    package let notes: [String]
}

/// The response to `top`.
package struct AdminTop: AdminMessage {
    package struct Client: RequestCounts {
        package let api: String
        package let principal: String?
        package let address: String
        package var reads, writes, refused: Int

        package var subject: [String?] { [api, principal, address] }
    }

    package struct Key: RequestCounts {
        package let api, key: String
        package var reads, writes, refused: Int

        package var subject: [String?] { [api, key] }
    }

    package let seconds, requests: Int
    package let exact: Bool
    package let clients: [Client]
    package let keys: [Key]
    package let notes: [String]
}

/// A row of `top`.
package protocol RequestCounts: AdminMessage {
    /// The rows of different members are added up if this is equal.
    var subject: [String?] { get }
    var reads: Int { get set }
    var writes: Int { get set }
    var refused: Int { get set }
}
