import Automata
import Testing

@testable import Coordination
@testable import ZooKeeperDialect

@Suite("Changes of the ensemble") struct ReconfigurationTests {
    private static func member(_ number: UInt64, isLearner: Bool = false) -> ServiceMember {
        ServiceMember(
            id: 10 + number, name: "server.\(number)", peerURLs: ["http://zoo\(number):2888"], clientURLs: [],
            isLearner: isLearner)
    }

    /// As server 1 sees it, which is connected to all others but those that are away.
    private static func status(
        _ members: [ServiceMember] = [member(1), member(2), member(3)], away: [UInt64] = []
    ) -> ServiceStatus {
        var status = ServiceStatus()
        status.members = members
        status.memberID = 11
        status.reachedMembers = members.map(\.id).filter { $0 != 11 && !away.contains($0 - 10) }
        status.configurationEpoch = 1
        return status
    }

    private static func plan(
        _ status: ServiceStatus = status(), joining: String? = nil, leaving: String? = nil,
        members: String? = nil,
        version: Int64? = nil
    ) throws(ZooKeeperError) -> [ReconfigurationPlan.Step] {
        let wanted = Reconfiguration(
            joining: joining.map { bytes($0) }, leaving: leaving.map { bytes($0) },
            members: members.map { bytes($0) },
            version: version)
        return try ReconfigurationPlan(wanted, from: ClusterConfiguration(status, nil), status, draw: { 99 })
            .steps
    }

    private static let three = (1...3).map { "server.\($0)=zoo\($0):2888:3888:participant\n" }.joined()
    private static let fourth = "server.4=zoo4:2888:3888:participant;0.0.0.0:2181"

    @Test("a server that joins follows first, gets its vote, and then the configuration says so")
    func joining() throws {
        let server = try EnsembleServer(line: "server.4=zoo4:2888:3888;2181")
        #expect(server.line == Self.fourth)
        #expect(
            try Self.plan(joining: "server.4=zoo4:2888:3888;2181") == [
                .change(.add(ProcessID(99))), .publish(99, server), .change(.promote(ProcessID(99))),
                .configure(bytes(Self.three + Self.fourth + "\n")),
            ])
        #expect(try Self.plan(joining: "server.4=zoo4:2888:3888:observer;2181").count == 3)
    }

    @Test("what the configuration lacks is said once it was missing twice, not in the middle of a change")
    func repair() {
        var repair = ClusterConfiguration.Repair()
        #expect(repair.onLook(nil) == .nothing)
        #expect(repair.onLook([1]) == .lookAgain && repair.onLook([1, 2]) == .lookAgain)
        #expect(repair.onLook(nil) == .nothing && repair.onLook([1, 2]) == .lookAgain)
        #expect(repair.onLook([1, 2]) == .say([1, 2]))
    }

    @Test("the leader and the server that is asked leave when all else is said")
    func leaving() throws {
        let members = (1...4).map { Self.member($0) }
        let steps = try Self.plan(Self.status(members), leaving: "1, 2")
        #expect(
            steps.first == .change(.remove(ProcessID(12))) && steps.last == .change(.remove(ProcessID(11)))
                && steps.count == 3)
        var status = Self.status(members)
        status.leaderID = 12
        #expect(
            try Self.plan(status, leaving: "1,2").suffix(2) == [
                .change(.remove(ProcessID(12))), .change(.remove(ProcessID(11))),
            ])
        status.leaderID = 11
        #expect(try Self.plan(status, leaving: "1").count == 2)
    }

    @Test("a list of all members is compared with those that there are")
    func whole() throws {
        let status = Self.status([
            Self.member(1), Self.member(2), Self.member(3), Self.member(4, isLearner: true),
        ])
        let wanted =
            "server.1=zoo1:2888:2888;2181\nserver.2=zoo2:2888:2888;2181,server.4=zoo4:2888:2888:participant;2181"
        let steps = try Self.plan(status, members: wanted)
        #expect(steps.prefix(2) == [.change(.promote(ProcessID(14))), .change(.remove(ProcessID(13)))])
    }

    @Test("who was taken in and never said where it is goes again")
    func unfinished() throws {
        var nameless = Self.member(9)
        (nameless.name, nameless.peerURLs, nameless.isLearner) = ("", [], true)
        let status = Self.status([Self.member(1), Self.member(2), Self.member(3), nameless])
        #expect(ClusterConfiguration(status, nil).servers.count == 3)
        #expect(try Self.plan(status, joining: Self.fourth).suffix(2).first == .discard(19))
    }

    @Test(
        "what Apache's servers refuse is refused with the same error",
        arguments: [
            ("some thing", nil, nil, .badArguments), ("server.4=zoo4:2888:3888", nil, nil, .badArguments),
            ("server.4=zoo4:2888;2181", nil, nil, .badArguments),
            ("server.4=zoo4:2888:3888:king;2181", nil, nil, .badArguments),
            ("server.4=zoo1:2888:3888;2181", nil, nil, .badArguments),
            ("server.x=zoo4:2888:3888;2181", nil, nil, .marshallingError), (nil, "x", nil, .marshallingError),
            (nil, "1,2", nil, .badArguments),
            (nil, nil, "nonsense", .badArguments), (nil, nil, "server.1=zoo1:2888:2888;2181", .badArguments),
        ] as [(String?, String?, String?, ZooKeeperError)])
    func refused(joining: String?, leaving: String?, members: String?, error: ZooKeeperError) {
        #expect(throws: error) { try Self.plan(joining: joining, leaving: leaving, members: members) }
    }

    @Test(
        "nobody leaves while those who stay are no quorum, and another configuration than the known one stays"
    )
    func conditions() {
        #expect(throws: ZooKeeperError.newConfigurationWithoutQuorum) {
            try Self.plan(Self.status(away: [3]), leaving: "2")
        }
        #expect(throws: ZooKeeperError.badVersion) { try Self.plan(leaving: "2", version: 7) }
    }

    @Test("a step that cannot be taken yet is asked for again until the time is over")
    func patience() throws {
        let plan = try ReconfigurationPlan(
            Reconfiguration(leaving: bytes("3")), from: ClusterConfiguration(Self.status(), nil),
            Self.status(),
            draw: { 99 })
        var run = ReconfigurationRun(plan, from: 1, until: 100)
        #expect(run.next == .ask(.change(.remove(ProcessID(13)))))
        #expect(run.onAnswer(.changeInProgress, at: 99) == .askLater)
        #expect(run.next == .ask(.change(.remove(ProcessID(13)))))
        var late = run
        #expect(late.onAnswer(.changeInProgress, at: 100) == .refuse(.reconfigurationInProgress))
        #expect(late.onAnswer(.unsuitableChange, at: 100) == .refuse(.newConfigurationWithoutQuorum))
        #expect(late.onAnswer(.timedOut, at: 0) == .giveUp)
        guard case .ask(.configure) = run.onAnswer(nil, at: 99) else {
            Issue.record("the configuration is not written")
            return
        }
        #expect(run.onAnswer(nil, at: 99) == .finish && run.epoch == 2)
    }

    @Test("a server can take the place of one that is away before that one has left")
    func replacement() throws {
        #expect(
            try Self.plan(Self.status(away: [3]), joining: Self.fourth).first == .change(.add(ProcessID(99))))
    }

    @Test("members whose names say nothing keep their numbers when others leave")
    func namelessNumbers() throws {
        let members = zip(["a", "b", "c"], 1...3).map { name, number in
            var member = Self.member(UInt64(number))
            member.name = name
            return member
        }
        let steps = try Self.plan(Self.status(members), leaving: "1")
        guard
            case .configure(let lines)? = steps.last(where: {
                if case .configure = $0 { true } else { false }
            })
        else {
            Issue.record("\(steps)")
            return
        }
        let node = TreeNode(stat: NodeStat(), access: [], data: lines)
        let rest = ClusterConfiguration(Self.status(Array(members.dropFirst())), node)
        #expect(rest.servers.map(\.number) == [2, 3])
    }

    @Test("what was said of a server when it joined is shown, as long as it is that server")
    func details() throws {
        let members = [Self.member(1), Self.member(2), Self.member(4)]
        var node = TreeNode(stat: NodeStat(), access: [], data: bytes(Self.fourth + "\n"))
        node.stat.modRevision = 0x1f
        let shown = text(ClusterConfiguration(Self.status(members), node).text)
        #expect(shown.hasSuffix("\n\(Self.fourth)\nversion=1f"))
        var other = members
        other[2].peerURLs = ["http://elsewhere:2888"]
        #expect(
            text(ClusterConfiguration(Self.status(other), node).text).contains(
                "server.4=elsewhere:2888:3888:participant\n"))
    }

    @Test("both ports of a server are as in the operator's file, and never one twice")
    func electionPorts() throws {
        var settings = ZooKeeperSettings()
        settings.ensemble = [
            "server.1=zoo1:2888:4001:participant", "server.2=zoo2:2888:2888:participant",
            "server.4=zoo4:2888:4004:participant;0.0.0.0:2181",
        ]
        // As versions wrote it that knew of no second port.
        var node = TreeNode(
            stat: NodeStat(), access: [],
            data: bytes(
                "server.1=zoo1:2888:2888:participant;0.0.0.0:2182\nserver.3=zoo3:2888:2888:participant\n"))
        node.stat.modRevision = 1
        var members = [Self.member(1), Self.member(2), Self.member(3), Self.member(4), Self.member(5)]
        members[4].peerURLs = ["http://zoo5:65000"]
        #expect(
            text(ClusterConfiguration(Self.status(members), node, file: settings.servers).text) == """
                server.1=zoo1:2888:4001:participant;0.0.0.0:2182
                server.2=zoo2:2888:3888:participant
                server.3=zoo3:2888:3888:participant
                server.4=zoo4:2888:4004:participant;0.0.0.0:2181
                server.5=zoo5:65000:64000:participant
                version=1
                """)
    }

    @Test("a server that is alone, and one whose operator does not want it, changes nothing")
    func disabled() throws {
        let request = ZooKeeperRequest.reconfig(Reconfiguration(joining: bytes(Self.fourth)))
        #expect(try SessionHarness().client().ask(request) == ["reconfigurationDisabled"])
        var settings = ZooKeeperSettings()
        settings.allowsReconfiguration = true
        #expect(try SessionHarness(settings).client().ask(request) == ["unimplemented"])
    }
}
