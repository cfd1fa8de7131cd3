import Automata
import Lifecycle
import Member
import Replica
import Testing

/// The cases that `LifecycleModel` does not reach.
@Suite("A running server's lifecycle") struct LifecycleStepTests {
    /// A core with an election timeout of 1 s that has started at second 0.
    private struct Server {
        var core: Lifecycle
        var own: ServerStatus

        init(_ own: ServerStatus, isRestart: Bool = false) {
            let settings = Lifecycle.Settings(
                electionTimeout: .seconds(1), isRestart: isRestart)
            (core, self.own) = (Lifecycle(settings, at: .zero), own)
            observe(at: 0)
        }

        mutating func step(_ input: Lifecycle.Input, at second: UInt64 = 0) {
            core.step(input, at: Instant.zero + .seconds(second))
        }

        mutating func observe(at second: UInt64, leaderHeard: UInt64? = nil, isLeader: Bool = true) {
            let heard: Instant = Instant.zero + .seconds(leaderHeard ?? second)
            step(.observed(own, leaderHeard: heard, isLeader: isLeader && own.hasQuorum), at: second)
        }

        mutating func hear(_ status: ServerStatus, isAuthentic: Bool = true, at second: UInt64 = 0) {
            step(.heard(status, address: "there", isAuthentic: isAuthentic), at: second)
        }

        mutating func catchUp() {
            let progress = StartProgress(isMeasured: true, isPublished: true, canVote: true)
            for _ in 0..<2 { step(.progressed(progress)) }
        }
    }

    private static func entry(_ id: UInt64) -> Roster.Entry {
        Roster.Entry(id: ProcessID(id), name: "m\(id)", peerURLs: ["http://m\(id):2380"])
    }

    /// Of the first of the members, which has a quorum.
    private static func status(
        _ members: [UInt64], formation: UInt64, clusterID: UInt64 = 1, isDeliberate: Bool = false
    ) -> ServerStatus {
        let nonce: UInt64 = FormationStamp.nonce(
            unixMilliseconds: 0, isDeliberate: isDeliberate, random: formation)
        var status = ServerStatus(
            cluster: ClusterIdentity(clusterID: clusterID, formation: nonce), server: entry(members[0]),
            members: members.map(entry))
        status.hasQuorum = true
        return status
    }

    private let real: ServerStatus = status([2, 1, 3], formation: 1)
    private let accident: ServerStatus = status([1], formation: 2)

    private var successor: ServerStatus {
        var status: ServerStatus = Self.status([3], formation: 3, isDeliberate: true)
        status.cluster.predecessors = [real.cluster.formation]
        return status
    }

    private var confirmation: ServerStatus {
        var status: ServerStatus = real
        status.confirmedAgainst = [accident.cluster.formation]
        return status
    }

    // MARK: Stopping

    @Test("only an authentic status stops a cluster")
    func authenticity() {
        var announcement: ServerStatus = real
        announcement.replacement = Replacement(.promotion, evidence: "it has called")
        for (own, heard) in [(real, successor), (real, announcement), (accident, confirmation)] {
            #expect(heard.canStop(own))
            var server = Server(own)
            server.hear(heard, isAuthentic: false)
            server.observe(at: 1)
            #expect(server.core.exit == nil)
            server.hear(heard, at: 1)
            #expect(server.core.status?.replacement != nil)
        }
        #expect(!real.canStop(accident) && !accident.canStop(real))
    }

    @Test("a successor without a quorum stops nobody, but keeps a starting server from serving")
    func successorWithoutQuorum() {
        var heard: ServerStatus = successor
        heard.hasQuorum = false
        var running = Server(real)
        running.catchUp()
        running.hear(heard)
        #expect(running.core.exit == nil && running.core.readiness == .ready)
        var starting = Server(real)
        starting.hear(heard)
        starting.catchUp()
        #expect(starting.core.exit == nil && starting.core.readiness == .aside)
    }

    @Test("a quorum is confirmed only by a member that has caught up and still hears its leader")
    func confirming() {
        var server = Server(real)
        server.hear(accident)
        server.observe(at: 3)
        #expect(server.core.status?.confirmedAgainst == [])
        server.catchUp()
        #expect(server.core.status?.confirmedAgainst == [accident.cluster.formation])
        // A process that was suspended still believes in the leader that it heard before.
        server.observe(at: 3, leaderHeard: 1)
        #expect(server.core.status?.confirmedAgainst == [])
    }

    @Test("only the leader of an accident stops it, and only for a confirmed quorum")
    func accidentStops() {
        var server = Server(accident)
        server.hear(real)
        #expect(server.core.exit == nil)
        server.observe(at: 1, isLeader: false)
        server.hear(confirmation, at: 1)
        #expect(server.core.exit == nil)
        server.observe(at: 2)
        #expect(server.core.status?.replacement?.kind == .accident)
    }

    @Test("an accident has only voters that the other cluster has at the same address")
    func accidents() {
        var own: ServerStatus = Self.status([1, 4], formation: 2)
        #expect(!own.isAccident(beside: real))
        own.members[1].isLearner = true
        #expect(own.isAccident(beside: real))
        // A member that joined later had another ID than a bootstrap gives it.
        own.members[0].id = ProcessID(9)
        #expect(own.isAccident(beside: real))
        own.token = 7
        #expect(!own.isAccident(beside: real))
        own = accident
        own.members[0].peerURLs = ["http://elsewhere:2380"]
        #expect(!own.isAccident(beside: real))
    }

    @Test("a recovered cluster shows an accident, unless it was recovered from a copy")
    func accidentBesideRecovery() {
        var recovered: ServerStatus = Self.status([2, 1, 3], formation: 4, isDeliberate: true)
        #expect(!accident.isAccident(beside: recovered))
        recovered.cluster.predecessors = [successor.cluster.formation]
        #expect(!accident.isAccident(beside: recovered))
        recovered.cluster.predecessors.append(real.cluster.formation)
        #expect(accident.isAccident(beside: recovered))
    }

    @Test(
        "a member's word of a promotion stops only those that have the same standby",
        arguments: [nil, 7, 8] as [UInt64?])
    func relayedPromotion(standby: UInt64?) throws {
        var (called, own) = (real, real)
        (called.standby, called.hasQuorum, own.standby) = (7, false, standby)
        var (first, second) = (Server(called), Server(own))
        first.step(.standbyPromoted(address: "there"))
        second.hear(try #require(first.core.status))
        #expect((second.core.exit != nil) == (standby == 7))
    }

    @Test("a promoted standby stops the cluster, and the first reason stays")
    func promotion() {
        var server = Server(real)
        server.step(.standbyPromoted(address: "there"))
        server.hear(successor)
        #expect(server.core.status?.replacement?.kind == .promotion)
    }

    @Test("a crowd of other servers cannot hide a successor")
    func crowd() {
        var server = Server(real)
        for formation: UInt64 in 10..<50 { server.hear(Self.status([9], formation: formation)) }
        #expect(server.core.conflicts.count == 16)
        server.hear(successor)
        #expect(server.core.status?.replacement?.kind == .recovery)
    }

    // MARK: Conflicts

    @Test("only a related cluster is a conflict, until it has been silent for a while")
    func conflicts() {
        var server = Server(real)
        var other: ServerStatus = Self.status([7], formation: 5, clusterID: 2)
        server.hear(other)
        #expect(server.core.conflicts.isEmpty)
        (server.own.joinList, other.joinList, other.token) = (["all"], ["all"], 7)
        server.observe(at: 0)
        server.hear(other)
        #expect(server.core.conflicts.isEmpty)
        (other.token, other.server.name) = (0, "m\n7")
        server.hear(other)
        server.observe(at: 10)
        #expect(server.core.conflicts.map(\.server) == ["\"m7\""])
        server.observe(at: 11)
        #expect(server.core.conflicts.isEmpty)
    }

    @Test("a server steps aside when it has lacked a quorum for longer than an election")
    func steppingAside() {
        var server = Server(real)
        server.catchUp()
        server.own.hasQuorum = false
        server.observe(at: 1)
        server.hear(accident, at: 5)
        #expect(server.core.exit == nil)
        server.observe(at: 6)
        #expect(server.core.exit == .steppingAside)
    }

    // MARK: Readiness

    @Test("a restarted server asks, measures its store, listens, waits for a leader and serves")
    func stages() {
        var server = Server(real, isRestart: true)
        let steps: [(input: Lifecycle.Input, readiness: Readiness)] = [
            (.asked(ProcessID(1)), .asking),
            (.asked(ProcessID(3)), .measuring),
            (
                .progressed(StartProgress(isMeasured: true, isPublished: true, mayHaveStandby: true)),
                .listening
            ),
            (.progressed(StartProgress(isMeasured: true)), .waitingForLeader),
            (.progressed(StartProgress(isMeasured: true, isPublished: true)), .serving),
            (.progressed(StartProgress(isMeasured: true)), .serving),
            (.progressed(StartProgress(isMeasured: true, isPublished: true, canVote: true)), .ready),
            (.progressed(StartProgress()), .ready),
        ]
        for step in steps {
            server.step(step.input)
            #expect(server.core.readiness == step.readiness)
        }
    }

    @Test("a server without a leader serves after a while, unless another cluster has a quorum")
    func withoutLeader() {
        var own: ServerStatus = real
        own.hasQuorum = false
        var server = Server(own)
        server.step(.progressed(StartProgress(isMeasured: true)), at: 4)
        #expect(server.core.readiness == .waitingForLeader)
        var outnumbered: Server = server
        server.observe(at: 5)
        #expect(server.core.readiness == .serving)
        outnumbered.hear(accident, at: 4)
        outnumbered.observe(at: 14)
        #expect(outnumbered.core.readiness == .aside)
        outnumbered.observe(at: 15)
        #expect(outnumbered.core.readiness == .serving)
    }

    @Test("a starting server listens for a standby, even if it was wiped", arguments: [true, false])
    func standby(isRestart: Bool) {
        var server = Server(accident, isRestart: isRestart)
        server.step(.progressed(StartProgress(isMeasured: true, isPublished: true, mayHaveStandby: true)))
        server.observe(at: 2)
        #expect(server.core.readiness == .listening)
        server.observe(at: 3)
        #expect(server.core.readiness == .serving)
    }

    @Test("the time before the admin port opens does not count as listening")
    func slowStart() {
        var server = Server(accident)
        let progress = StartProgress(isMeasured: true, isPublished: true, mayHaveStandby: true)
        for second: UInt64 in [10, 12] {
            server.step(.progressed(progress), at: second)
            #expect(server.core.readiness == .listening)
        }
        server.step(.progressed(progress), at: 13)
        #expect(server.core.readiness == .serving)
    }

    @Test("a server need not ask or listen if a member that serves has done so")
    func servingMember() {
        var server = Server(real, isRestart: true)
        server.step(.progressed(StartProgress(isMeasured: true, isPublished: true, mayHaveStandby: true)))
        var member: ServerStatus = real
        server.hear(member)
        member.servesClients = true
        server.hear(member, isAuthentic: false)
        #expect(server.core.readiness == .asking)
        server.hear(member)
        #expect(server.core.readiness == .serving)
    }
}
