import NIOCore

/// The servers that a client knows, and which of them it tries next. A name stands for all its addresses in DNS.
struct ServerList {
    private let endpoints: [ServerAddress]
    private var addresses: [ServerAddress]
    /// Of the address that is in use, or is tried next.
    private var index: Int
    /// Named by a server as the one to ask; tried before the others.
    private var advised: ServerAddress?
    /// Addresses where nobody has answered, with until when others are preferred. To dial one costs seconds, not a refusal.
    private var silent: [ServerAddress: NIODeadline] = [:]
    private var nextLookup: NIODeadline
    /// The names have not been looked up yet.
    var isAwaitingLookup: Bool

    init(_ endpoints: [ServerAddress]) {
        (self.endpoints, addresses) = (endpoints, endpoints)
        // Clients with the same list spread over its servers.
        index = .random(in: endpoints.indices)
        isAwaitingLookup = endpoints.contains(where: \.isName)
        nextLookup = isAwaitingLookup ? .distantPast : .distantFuture
    }

    var count: Int { addresses.count }
    var next: ServerAddress { advised ?? addresses[index] }

    func hasOther(than address: ServerAddress) -> Bool { addresses != [address] }

    /// Returns false if that server has just been silent.
    mutating func advise(_ address: ServerAddress) -> Bool {
        guard !isSilent(address) else { return false }
        advised = address
        return true
    }

    mutating func advance() {
        let next: [Int] = (1...count).map { (index + $0) % count }
        index = next.first { !isSilent(addresses[$0]) } ?? next[0]
    }

    mutating func note(silenceOf address: ServerAddress) {
        silent = silent.filter { $0.value > .now() }
        silent[address] = .now() + .seconds(5)
    }

    private func isSilent(_ address: ServerAddress) -> Bool { silent[address] ?? .distantPast > .now() }

    mutating func onFailed() {
        // An advised address may be one that this client never reaches, as from behind a NAT.
        if let address: ServerAddress = advised.take() { note(silenceOf: address) } else { advance() }
    }

    mutating func onConnected(to address: ServerAddress) {
        silent[address] = nil
        if advised == address { advised = nil }
    }

    /// The endpoints to look up; nil if none is a name, a lookup is under way, or one has ended within the last second.
    mutating func beginLookup() -> [ServerAddress]? {
        guard nextLookup <= .now() else { return nil }
        nextLookup = .distantFuture
        return endpoints
    }

    mutating func finishLookup(_ found: [ServerAddress]) {
        (nextLookup, isAwaitingLookup) = (.now() + .seconds(1), false)
        // DNS rotates its records, which must not disturb the order in which servers are tried.
        guard Set(found) != Set(addresses) else { return }
        index = found.firstIndex(of: addresses[index]) ?? .random(in: found.indices)
        addresses = found
    }
}
