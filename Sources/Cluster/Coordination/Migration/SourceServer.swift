import ProtobufWire

/// One server of a migration's source.
package struct SourceServer: CodedMessage {
    /// As the operator knows it.
    package var name: String = ""
    /// As the server's data directory has it: ZooKeeper's `myid` or Consul's node ID. Empty for etcd.
    package var id: String = ""
    /// The `HOST:PORT` on which it listens for the other servers.
    package var address: String = ""
    /// Its `HOST:PORT` for clients; empty if the source does not say.
    package var clientAddress: String = ""
    package var isVoter: Bool = false
    package var agent = FenceReport()

    package init() {}

    /// For messages.
    package var label: String { "\(name) at \(address)" }

    package mutating func fields(_ coder: inout some FieldCoder) {
        coder.code(1, "name", &name)
        coder.code(2, "id", &id)
        coder.code(3, "address", &address)
        coder.code(4, "clientAddress", &clientAddress)
        coder.code(5, "isVoter", &isVoter)
        coder.code(6, "agent", &agent)
    }
}

/// What the fence agent on a server's machine has reported last. See `FenceAgent`.
package struct FenceReport: CodedMessage {
    /// The limit of `tail`.
    package static let maxTailBytes: Int = 4 << 20

    /// False before the agent has started, and after it has exited.
    package var isPresent: Bool = false
    /// The latest cutover request that the agent has seen.
    package var request: UInt64 = 0
    /// The operator stops this server, unless the cutover needs it stopped after all other servers.
    package var waitsForOperator: Bool = false
    /// Whether the agent takes over the server's client port after the cutover.
    package var forwards: Bool = false
    /// Where the server keeps its state. An agent that restarts after the server has stopped finds it by this.
    package var installation: [UInt8] = []
    /// The attempt for which the server has stopped and cannot start again; 0 if it can.
    package var fencedAttempt: UInt64 = 0
    /// The highest term or epoch that the stopped server had accepted.
    package var term: UInt64 = 0
    /// ZooKeeper: the last zxid in its files.
    package var last: Int64 = 0
    /// ZooKeeper: its transactions after the target's position, up to `last`. Empty if its log lacks any of them.
    package var tail: [UInt8] = []
    package var problem: String = ""

    package init() {}

    package mutating func fields(_ coder: inout some FieldCoder) {
        coder.code(1, "isPresent", &isPresent)
        coder.code(2, "request", &request)
        coder.code(3, "waitsForOperator", &waitsForOperator)
        coder.code(4, "forwards", &forwards)
        coder.code(5, "installation", &installation)
        coder.code(6, "fencedAttempt", &fencedAttempt)
        coder.code(7, "term", &term)
        coder.code(8, "last", &last)
        coder.code(9, "tail", &tail)
        coder.code(10, "problem", &problem)
    }
}

/// The servers of a migration's source, and what a cutover needs to know about their leader.
package struct SourceEnsemble: CodedMessage {
    package var servers: [SourceServer] = []
    /// A majority does not decide here, as with ZooKeeper's groups and weights.
    package var needsAllVoters: Bool = false
    /// The name of the leader that keeps running while the other servers are stopped; empty if all may stop.
    package var spared: String = ""
    /// Consul: that leader's term and last index when the cutover began.
    package var leaderTerm: UInt64 = 0
    package var leaderIndex: UInt64 = 0

    package init() {}

    package var voters: [SourceServer] { servers.filter(\.isVoter) }

    package subscript(name: String) -> SourceServer? { servers.first { $0.name == name } }

    /// The follower describes the servers, and only their agents write the reports.
    package func withReports(of known: SourceEnsemble) -> SourceEnsemble {
        var merged: SourceEnsemble = self
        for index in servers.indices {
            merged.servers[index].agent = known[servers[index].name]?.agent ?? FenceReport()
        }
        return merged
    }

    package mutating func removeTails() {
        for index in servers.indices { servers[index].agent.tail = [] }
    }

    package mutating func fields(_ coder: inout some FieldCoder) {
        coder.code(1, "servers", &servers)
        coder.code(2, "needsAllVoters", &needsAllVoters)
        coder.code(3, "spared", &spared)
        coder.code(4, "leaderTerm", &leaderTerm)
        coder.code(5, "leaderIndex", &leaderIndex)
    }
}
