import Automata
import Coordination
import Paxos

/// What one member has said about the commands that it understands.
public struct MemberVersions: Hashable, Sendable {
    public var process: ProcessID
    public var commands: CommandVersions

    public init(_ process: ProcessID, _ commands: CommandVersions) {
        self.process = process
        self.commands = commands
    }
}

/// What a member knows about its peers from their connections.
struct PeerState: Sendable {
    private static let ownVersions = CommandVersions()

    /// The connected peers, in ascending order.
    var reached: [ProcessID] = []
    /// The last handshake of each peer that has been connected since this member started.
    var handshakes: [MemberVersions] = []
    /// The number of this member's latest proposal to change the `VersionRecord`.
    var recordProposal: UInt64?

    /// Whether the peer understands such commands. Nil if that depends on the record, because the peer may have been
    /// downgraded since its last handshake.
    func answerFromHandshake(of peer: ProcessID, version: UInt8, space: SpaceID) -> Bool? {
        guard let said: CommandVersions = lastHandshake(of: peer) else { return nil }
        guard said.understands(version: version, of: space) else { return false }
        return reached.contains(peer) ? true : nil
    }

    func runsOlderRelease(_ peer: ProcessID) -> Bool {
        lastHandshake(of: peer)?.includes(Self.ownVersions) == false
    }

    /// What the record should be; nil if there should be none.
    func record(replacing old: VersionRecord?, of me: ProcessID, and others: [ProcessID]) -> VersionRecord? {
        guard !others.contains(where: runsOlderRelease) else { return nil }
        let kept: [ProcessID] = old.flatMap { $0.commands == Self.ownVersions ? $0.members : nil } ?? []
        let known: [ProcessID] = others.filter {
            kept.contains($0) || reached.contains($0) && lastHandshake(of: $0) != nil
        }
        return known.isEmpty
            ? nil : VersionRecord(commands: Self.ownVersions, members: (known + [me]).sorted())
    }

    private func lastHandshake(of peer: ProcessID) -> CommandVersions? {
        handshakes.first { $0.process == peer }?.commands
    }
}
