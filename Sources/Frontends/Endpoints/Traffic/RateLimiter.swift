import Coordination

/// A limit on the requests of each principal or each address that it matches.
package struct RateLimit: Hashable, Sendable {
    package enum Subject: Hashable, Sendable {
        case principal(String)
        /// Every principal that starts with the text. A client that has not authenticated has none.
        case principals(startingWith: String)
        case addresses(AddressBlock)
        case everyAddress

        /// Whether a wildcard matches every client that the other subject matches.
        package func covers(_ other: Subject) -> Bool {
            switch (self, other) {
            case (.everyAddress, .addresses): true
            case (.principals(let prefix), .principal(let name)),
                (.principals(let prefix), .principals(let name)):
                name.utf8.starts(with: prefix.utf8)
            default: false
            }
        }
    }

    package let subject: Subject
    /// Zero exempts the subject from the later limits of its kind.
    package let perSecond: UInt64

    package init(_ subject: Subject, perSecond: UInt64) {
        (self.subject, self.perSecond) = (subject, perSecond)
    }

    fileprivate func matches(principal: String) -> Bool {
        switch subject {
        case .principal(let name): principal.utf8.elementsEqual(name.utf8)
        case .principals(let prefix): principal.utf8.starts(with: prefix.utf8)
        case .addresses, .everyAddress: false
        }
    }

    fileprivate func matches(address: AddressBlock?) -> Bool {
        switch subject {
        case .addresses(let block): address.map(block.contains) ?? false
        case .everyAddress: true
        case .principal, .principals: false
        }
    }
}

/// Token buckets that hold one second of requests, in bounded memory. The first matching limit for the address and the first
/// for the principal both apply. A refused request takes no token.
package struct RateLimiter: Sendable {
    private struct Bucket: Sendable {
        /// The nanoseconds that one request costs; 0 without a limit.
        let interval: UInt64
        /// When the bucket will be full again.
        var fullAt: UInt64 = 0

        func hasToken(at now: UInt64) -> Bool { max(fullAt, now) + interval <= now + RateLimiter.second }
        mutating func takeToken(at now: UInt64) { fullAt = max(fullAt, now) + interval }
    }

    private static let second: UInt64 = 1_000_000_000

    private let limits: [RateLimit]
    private let capacity: Int
    private var addresses: [String: Bucket] = [:]
    private var principals: [String: Bucket] = [:]

    package init(_ limits: [RateLimit], capacity: Int = 65_536) {
        (self.limits, self.capacity) = (limits, capacity)
    }

    package var bucketCount: Int { addresses.count + principals.count }

    package mutating func admits(_ client: ClientLabel, at now: UInt64) -> Bool {
        let (address, principal): (String, String) = (client.address, client.principal)
        var ofAddress: Bucket = addresses[address] ?? bucket(forAddress: address)
        var ofPrincipal: Bucket =
            principals[principal] ?? bucket { !principal.isEmpty && $0.matches(principal: principal) }
        guard ofAddress.hasToken(at: now), ofPrincipal.hasToken(at: now) else { return false }
        ofAddress.takeToken(at: now)
        ofPrincipal.takeToken(at: now)
        Self.store(ofAddress, for: address, in: &addresses, capacity: capacity, at: now)
        Self.store(ofPrincipal, for: principal, in: &principals, capacity: capacity, at: now)
        return true
    }

    private func bucket(forAddress address: String) -> Bucket {
        // A dual-stack listener reports an IPv4 client with this prefix.
        let block: AddressBlock? = AddressBlock(
            Array((address.contains(".") ? address.trimmingPrefix("::ffff:") : address[...]).utf8))
        return bucket { $0.matches(address: block) }
    }

    private func bucket(where matches: (RateLimit) -> Bool) -> Bucket {
        let rate: UInt64 = limits.first(where: matches)?.perSecond ?? 0
        return Bucket(interval: rate == 0 ? 0 : Self.second / rate)
    }

    /// A full table keeps the half of its buckets that are emptiest, so new clients cannot refill the bucket of a busy one.
    private static func store(
        _ bucket: Bucket, for name: String, in table: inout [String: Bucket], capacity: Int, at now: UInt64
    ) {
        guard table.updateValue(bucket, forKey: name) == nil, table.count > capacity else { return }
        let kept: [(key: String, value: Bucket)] = table.filter { $0.value.fullAt > now }.sorted {
            $0.value.fullAt > $1.value.fullAt
        }
        table = Dictionary(uniqueKeysWithValues: kept.prefix(capacity / 2).map { ($0.key, $0.value) })
    }
}
