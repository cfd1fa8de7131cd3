import Coordination
import Testing

@testable import ZooKeeperDialect

private func member(_ id: UInt64, isLearner: Bool = false) -> ServiceMember {
    ServiceMember(
        id: id, name: "server.\(id)", peerURLs: ["http://zoo\(id):2888"], clientURLs: [], isLearner: isLearner
    )
}

/// Member 1 of a cluster.
private func report(leader: UInt64 = 1, members: [ServiceMember] = [member(1)]) -> ServerReport {
    var status = ServiceStatus()
    status.memberID = 1
    status.leaderID = leader
    status.members = members
    status.isLearner = members.contains { $0.id == 1 && $0.isLearner }
    return ServerReport(status: status, now: 10_000)
}

private func answer(_ word: FourLetterWord, _ report: ServerReport) -> String {
    var installation = Installation()
    installation.release = "test"
    return WordAnswer(
        report: report, settings: ZooKeeperSettings(), desk: OperatorDesk(installation: installation),
        wallTime: 1_797_630_419_000
    ).text(of: word)
}

@Suite("What four-letter words are answered") struct WordAnswerTests {
    private let three = [member(1), member(2), member(3)]

    @Test("a server says how it stands among the others")
    func roles() {
        func mode(_ report: ServerReport) -> String? {
            answer(.srvr, report).split(separator: "\n").first { $0.hasPrefix("Mode: ") }.map {
                String($0.dropFirst(6))
            }
        }
        #expect(mode(report()) == "standalone")
        #expect(mode(report(leader: 1, members: three)) == "leader")
        #expect(mode(report(leader: 2, members: three)) == "follower")
        #expect(
            mode(report(leader: 2, members: [member(1, isLearner: true), member(2), member(3)])) == "observer"
        )
    }

    @Test("a server that only reads says so, and is asked like any other")
    func readOnly() {
        var report = report(leader: 0, members: three)
        report.isReadOnly = true
        #expect(answer(.isro, report) == "ro")
        #expect(answer(.srvr, report).contains("\nMode: read-only\n"))
        #expect(answer(.mntr, report).contains("zk_server_state\tread-only\n"))
    }

    @Test("without a leader only what concerns the process is answered", arguments: FourLetterWord.allCases)
    func withoutLeader(word: FourLetterWord) {
        let text = answer(word, report(leader: 0, members: three))
        let sentence = "This ZooKeeper instance is not currently serving requests"
        switch word {
        case .ruok: #expect(text == "imok")
        case .isro: #expect(text == "null")
        case .gtmk, .stmk: #expect(text == "306")
        case .envi: #expect(text.hasPrefix("Environment:\nzookeeper.version=3.9.5-test\n"))
        case .hash: #expect(text == sentence)
        default: #expect(text == sentence + "\n")
        }
    }

    @Test("the summary has Apache's lines")
    func summary() {
        var report = report()
        report.store.revision = 26
        report.store.nodeCount = 5
        report.clients.connectionCount = 2
        report.clients.traffic.received = 7
        report.clients.traffic.sent = 6
        for latency: Int64 in [1, 2, 5] { report.clients.traffic.reads.add(latency) }
        #expect(
            answer(.srvr, report) == """
                Zookeeper version: 3.9.5-test
                Latency min/avg/max: 1/2.6667/5
                Received: 7
                Sent: 6
                Connections: 2
                Outstanding: 0
                Zxid: 0x1a
                Mode: standalone
                Node count: 6

                """)
    }

    @Test("sessions stand under the tick at which they end, and with the nodes that go with them")
    func sessions() {
        var report = report()
        report.store.sessions = [
            .init(
                id: SessionID(17), lease: LeaseID(17), milliseconds: 4000, ephemerals: [Array("/a".utf8)],
                end: 12_500),
            .init(id: SessionID(18), lease: LeaseID(18), milliseconds: 4000, ephemerals: [], end: 13_999),
            .init(id: SessionID(19), lease: LeaseID(19), milliseconds: 4000, ephemerals: [], end: nil),
        ]
        #expect(
            answer(.dump, report) == """
                SessionTracker dump:
                Session Sets (2)/(3):
                2 expire at Fri Dec 18 21:47:03 UTC 2026:
                \t0x11
                \t0x12
                1 expire at Fri Dec 18 21:47:05 UTC 2026:
                \t0x13
                ephemeral nodes dump:
                Sessions with Ephemerals (1):
                0x11:
                \t/a
                Connections dump:
                Connections Sets (0)/(0):

                """)
    }

    @Test("watches are listed by session and by path")
    func watches() {
        var report = report()
        let (a, b) = (Array("/a".utf8), Array("/b".utf8))
        report.clients.watches = [
            SessionWatches(session: SessionID(2), paths: [b]),
            SessionWatches(session: SessionID(1), paths: [a, b]),
        ]
        #expect(answer(.wchs, report) == "2 connections watching 2 paths\nTotal watches:3\n")
        #expect(answer(.wchc, report) == "0x1\n\t/a\n\t/b\n0x2\n\t/b\n\n")
        #expect(answer(.wchp, report) == "/a\n\t0x1\n/b\n\t0x1\n\t0x2\n\n")
    }

    @Test("members of a cluster say who they all are")
    func configuration() {
        let report = report(leader: 2, members: three)
        let text = answer(.conf, report)
        #expect(text.contains("\nserverId=1\n"))
        #expect(
            text.hasSuffix(
                """
                quorumPort=2888
                peerType=0
                membership: 
                server.1=zoo1:2888:3888:participant
                server.2=zoo2:2888:3888:participant
                server.3=zoo3:2888:3888:participant
                version=1
                """))
        #expect(!answer(.conf, ZooKeeperDialectTests.report()).contains("membership"))
    }
}
