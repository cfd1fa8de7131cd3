import Automata
import Coordination

/// How an ensemble gets from the servers that it has to those that a client wants, in steps that the cluster can take one by
/// one: new servers follow without a vote first, get theirs once they have nearly everything, and then others leave.
///
/// Apache's servers go over in one step, and refuse by the same checks in the same order (`PrepRequestProcessor`).
struct ReconfigurationPlan: Hashable {
    enum Step: Hashable {
        case change(MembershipChange)
        /// Where the others find the member, and how operators call it.
        case publish(UInt64, EnsembleServer)
        /// Somebody has begun to take this member in and never said where it is: it goes, unless that is said by now.
        case discard(UInt64)
        /// The configuration's node gets these lines.
        case configure([UInt8])
    }

    private(set) var steps: [Step] = []

    /// `draw`: an id that no member ever had.
    init(
        _ wanted: Reconfiguration, from current: ClusterConfiguration, _ status: ServiceStatus,
        allowsSingleVoter: Bool = false, draw: () -> UInt64
    ) throws(ZooKeeperError) {
        if let version = wanted.version, version != current.version { throw .badVersion }
        let servers = try Self.servers(wanted, from: current.servers)
        let voters = servers.filter { !$0.isObserver }
        guard voters.count >= (allowsSingleVoter ? 1 : 2) else { throw .badArguments }
        let members = MemberNumbers(status.members, known: current.servers)
        let present = voters.filter { voter in
            // Who joins gets its vote only once it is there.
            members.all.first { Int64($0.number) == voter.number }.map { status.isPresent($0.member.id) }
                ?? true
        }
        guard present.count > voters.count / 2 else { throw .newConfigurationWithoutQuorum }
        try take(servers, members, status, draw)
    }

    private mutating func take(
        _ servers: [EnsembleServer], _ members: MemberNumbers, _ status: ServiceStatus,
        _ draw: () -> UInt64
    ) throws(ZooKeeperError) {
        var promotions: [Step] = []
        for server in servers {
            guard let (_, member) = members.all.first(where: { Int64($0.number) == server.number }) else {
                let id = draw()
                steps += [.change(.add(ProcessID(id))), .publish(id, server)]
                if !server.isObserver { promotions.append(.change(.promote(ProcessID(id)))) }
                continue
            }
            // Where a member is it says itself, and a vote is not given back but by leaving.
            guard server.isAt(member.peerURLs), member.isLearner || !server.isObserver
            else {
                throw .badArguments
            }
            if member.isLearner, !server.isObserver {
                promotions.append(.change(.promote(ProcessID(member.id))))
            }
        }
        let leavers = members.all.filter { member in
            !servers.contains { $0.number == Int64(member.number) }
        }.map(\.member.id)
        // What is asked for just when the leader leaves may be lost with it, and who has left can ask for nothing.
        let last = [status.leaderID, status.memberID].filter { leavers.contains($0) }
        steps += promotions + leavers.filter { !last.contains($0) }.map { .change(.remove(ProcessID($0))) }
        steps += status.members.filter { $0.peerURLs.isEmpty }.map { .discard($0.id) }
        steps.append(.configure(ClusterConfiguration.lines(servers)))
        steps += (last.first == last.last ? Array(last.prefix(1)) : last).map {
            .change(.remove(ProcessID($0)))
        }
    }

    // MARK: What is wanted

    private static func servers(
        _ wanted: Reconfiguration, from current: [EnsembleServer]
    ) throws(ZooKeeperError) -> [EnsembleServer] {
        if let members = wanted.members { return try whole(members) }
        var servers = current
        for text in pieces(wanted.leaving) {
            // What is no number at all Apache's server does not expect.
            guard let number = Int64(text) else { throw .marshallingError }
            servers.removeAll { $0.number == number }
        }
        for text in pieces(wanted.joining) {
            let server = try EnsembleServer(line: text)
            guard server.clientAddress != nil else { throw .badArguments }
            servers.removeAll { $0.number == server.number }
            guard !servers.contains(where: { $0.collides(with: server) }) else { throw .badArguments }
            servers.append(server)
        }
        return servers
    }

    private static func whole(_ text: [UInt8]) throws(ZooKeeperError) -> [EnsembleServer] {
        var servers: [EnsembleServer] = []
        let lines = String(decoding: text, as: UTF8.self).split { $0 == "," || $0.isNewline }
        for line in lines.map(trimmed) where !line.isEmpty && !line.hasPrefix("version=") {
            guard line.hasPrefix("server.") else { throw .badArguments }
            let server = try EnsembleServer(line: line)
            guard !servers.contains(where: { $0.number == server.number || $0.collides(with: server) }) else {
                throw .badArguments
            }
            servers.append(server)
        }
        return servers
    }

    private static func pieces(_ text: [UInt8]?) -> [Substring] {
        String(decoding: text ?? [], as: UTF8.self).split(separator: ",").map(trimmed).filter { !$0.isEmpty }
    }

    private static func trimmed(_ text: Substring) -> Substring {
        var text = text.drop(while: \.isWhitespace)
        while text.last?.isWhitespace == true { text.removeLast() }
        return text
    }
}

extension ServiceStatus {
    /// Whether the member can be reached from here, or is this one.
    func isPresent(_ member: UInt64) -> Bool { member == memberID || reachedMembers.contains(member) }
}
