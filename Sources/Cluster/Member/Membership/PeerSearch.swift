import Automata

/// Decides where to look for members that are not at their recorded addresses, and whether another process is running
/// as this member.
///
/// The host probes the addresses that are due, and reports which member has answered. What it finds only adds an address
/// to dial. Every handshake names the member that it is for, so a wrong address costs one attempt. Only the moved member
/// changes the member list (`AddressChange`).
///
/// A process that starts at a new address may be a copy of a running member. It therefore dials nobody until all other
/// members have denied that, every probe has ended, or `timeout` has passed. It keeps checking until it knows a leader.
package struct PeerSearch: Sendable {
    /// The state of this member's connections.
    package struct Connectivity: Sendable {
        let hasLeader: Bool
        /// The members to which there is no connection, or only a reverse connection.
        let missing: [ProcessID]

        package init(hasLeader: Bool, missing: [ProcessID]) {
            (self.hasLeader, self.missing) = (hasLeader, missing)
        }
    }

    /// The most addresses that are probed, and the most that are remembered from other members.
    static let addressLimit: Int = 128
    /// Most interruptions end within this time, without a search.
    private static let delay: TimeSpan = .seconds(1)
    private static let intervalWithoutLeader: TimeSpan = .seconds(1)
    private static let intervalWithLeader: TimeSpan = .seconds(5)

    private let own: ProcessID
    private let advertised: [String]
    private let timeout: TimeSpan
    private var members: [Roster.Entry] = []
    /// Oldest first.
    private var learned: [String] = []
    private var locations: [(member: ProcessID, address: String)] = []
    /// `endedAt` is nil while the probe runs.
    private var probes: [(address: String, endedAt: Instant?)] = []
    private var connectivity = Connectivity(hasLeader: false, missing: [])
    private var impairedSince: Instant?
    private var pausedUntil: Instant?
    /// The members that know no other process with this member's ID.
    private var confirming: [ProcessID] = []

    /// Whether this process still has to give way to another one with its ID.
    package private(set) var mayBeDuplicate: Bool = true

    package init(own: ProcessID, advertised: [String], timeout: TimeSpan) {
        (self.own, self.advertised, self.timeout) = (own, advertised, timeout)
    }

    package var mayDial: Bool { pausedUntil == nil }

    package func location(of member: ProcessID) -> String? {
        locations.first { $0.member == member }?.address
    }

    /// Whether the member list has that address for the member.
    package func isRecorded(_ address: String, for member: ProcessID) -> Bool {
        members.contains { $0.id == member && $0.peerURLs.contains(address) }
    }

    private var recorded: [String] { members.first { $0.id == own }?.peerURLs ?? [] }

    /// Takes the member list. The first one shows whether this member has moved.
    package mutating func use(_ list: [Roster.Entry], at now: Instant) {
        let isFirst: Bool = members.isEmpty
        members = list
        locations.removeAll { location in !list.contains { $0.id == location.member } }
        if isFirst, list.count > 1, !recorded.isEmpty, !AddressChange.haveSameAddresses(recorded, advertised)
        {
            pausedUntil = now + timeout
        }
    }

    /// Adds addresses that another member or an operator has named.
    package mutating func learn(_ addresses: [String]) {
        let added: [String] = Array(addresses.prefix(Self.addressLimit))
        learned = Array((learned.filter { !added.contains($0) } + added).suffix(Self.addressLimit))
    }

    /// Call it several times a second. Returns whether a search is needed.
    package mutating func observe(_ current: Connectivity, at now: Instant) -> Bool {
        connectivity = current
        if current.hasLeader { (mayBeDuplicate, pausedUntil) = (false, nil) }
        if let pausedUntil, pausedUntil <= now || !probes.isEmpty && probes.allSatisfy({ $0.endedAt != nil })
        {
            self.pausedUntil = nil
        }
        guard members.count > 1, !current.hasLeader || !current.missing.isEmpty else {
            (impairedSince, learned) = (nil, [])
            return false
        }
        let since: Instant = impairedSince ?? now
        impairedSince = since
        return !mayDial || since + Self.delay <= now
    }

    /// The addresses to probe now. The host calls `endProbe` for each of them.
    ///
    /// - Parameter listed: the addresses in this member's settings, with DNS names resolved.
    package mutating func startProbes(listed: [String], at now: Instant) -> [String] {
        let interval: TimeSpan = connectivity.hasLeader ? Self.intervalWithLeader : Self.intervalWithoutLeader
        probes.removeAll { probe in probe.endedAt.map { $0 + interval <= now } ?? false }
        let known: [String] = members.flatMap(\.peerURLs) + locations.map(\.address)
        var due: [String] = []
        for address: String in known + listed + learned.reversed()
        where probes.count < Self.addressLimit && !probes.contains(where: { $0.address == address }) {
            probes.append((address, nil))
            due.append(address)
        }
        return due
    }

    package mutating func endProbe(of address: String, at now: Instant) {
        if let index: Int = probes.firstIndex(where: { $0.address == address }) {
            probes[index].endedAt = now
        }
    }

    /// Returns whether this process must stop, because the member is running at its recorded address.
    ///
    /// - Parameter member: the member of this cluster as which another process has answered; nil if none has.
    package mutating func onAnswer(from member: ProcessID?, at address: String) -> Bool {
        locations.removeAll { $0.address == address && $0.member != member }
        guard let member else { return false }
        guard member != own else { return mayBeDuplicate && recorded.contains(address) }
        guard connectivity.missing.contains(member) else { return false }
        // If the member answers at its recorded address too, the process at the other address may be a copy.
        if isRecorded(address, for: member) {
            locations = locations.filter { $0.member != member || isRecorded($0.address, for: member) }
        }
        if location(of: member) == nil { locations.append((member, address)) }
        return false
    }

    /// Takes a member's word on whether it is connected to another process with this member's ID. Returns whether this
    /// process must stop.
    package mutating func onDuplicateCheck(by member: ProcessID, foundDuplicate: Bool) -> Bool {
        guard !foundDuplicate else { return mayBeDuplicate }
        if !confirming.contains(member) { confirming.append(member) }
        if members.allSatisfy({ $0.id == own || confirming.contains($0.id) }) { pausedUntil = nil }
        return false
    }
}
