import Automata
import Coordination
import Lifecycle
import Member
import NIOCore
import Paxos

@testable import Replica
@testable import Runtime

extension FuzzTarget {
    /// The input is the kind and body of a peer frame. The target adds the length and the checksum, and also
    /// passes the input to the frame reader unchanged.
    static let peerMessage: FuzzTarget = FuzzTarget(name: "peer-message") {
        try PeerBodies.samples()
    } parse: { input in
        var unframed = PeerFrameReader()
        unframed.receive(ByteBuffer(bytes: input))
        _ = try? unframed.next(limit: 1 << 15) { _, _ in }
        guard let kind = input.first.flatMap(PeerFrameKind.init) else { throw RefusedInput() }
        let frame = PeerFrame.encoded(kind) { $0 += input.dropFirst() }
        var reader = PeerFrameReader()
        for half in [frame[..<(frame.count / 2)], frame[(frame.count / 2)...]] {
            reader.receive(ByteBuffer(bytes: half))
            if try reader.next(limit: 1 << 20, PeerBodies.decode) { return }
        }
        throw BrokenInvariant(description: "a complete frame is not delivered")
    }
}

private enum PeerBodies {
    static func decode(_ kind: PeerFrameKind, _ body: UnsafeRawBufferPointer) throws {
        switch kind {
        case .greeting: _ = try PeerGreeting(decoding: body)
        case .greetingAnswer: _ = try PeerGreetingAnswer(decoding: body)
        case .request: _ = try PeerRequest(decoding: body)
        case .answer: _ = try PeerAnswer(decoding: body)
        case .renewals: _ = try PeerRenewals(decoding: body)
        case .roster: _ = try Roster(decoding: body)
        case .joinRequest: _ = try JoinRequest(decoding: body)
        case .joinAnswer: _ = try JoinAnswer(decoding: body)
        case .status: _ = try StatusMessage(decoding: body)
        case .checkpointHead: _ = try CheckpointHead(decoding: body)
        case .checkpointAnswer: _ = try CheckpointAnswer(decoding: body)
        case .replica:
            let message = try ReplicaMessage(decoding: body)
            var bytes: [UInt8] = []
            message.encode(into: &bytes)
            try BrokenInvariant.unless(
                bytes.withUnsafeBytes { try? ReplicaMessage(decoding: $0) } == message,
                "a replica message does not round-trip")
        default: throw RefusedInput()
        }
    }

    static func samples() throws -> [[UInt8]] {
        func sample(_ kind: PeerFrameKind, _ encode: (inout [UInt8]) -> Void) -> [UInt8] {
            var bytes = [kind.rawValue]
            encode(&bytes)
            return bytes
        }
        let (one, two) = (ProcessID(1), ProcessID(2))
        var answer = PeerGreetingAnswer(verdict: .welcome, clusterID: 1, member: one)
        let configuration = try Configuration(epoch: 1, voters: [one, two], learners: [], quorums: .majority)
        answer.news = .question(disk: DiskID(5))
        answer.commands = CommandVersions()
        var roster = Roster()
        roster.members = [.init(id: one, name: "a", peerURLs: ["b"], isLearner: false)]
        roster.removed = [two]
        var report = BootstrapAgreement.Report(
            candidate: JoinCandidate(name: "a", peerURLs: ["http://a:1"]), token: 1, expected: 3)
        report.proposal = [report.candidate]
        var status = ServerStatus(
            cluster: ClusterIdentity(clusterID: 1, formation: 2, predecessors: [3]),
            server: roster.members[0],
            members: roster.members)
        (status.joinList, status.replacement) = (["http://a:1"], Replacement(.recovery, evidence: "b"))
        let head = try ImportedStore.sample().read { try CheckpointHead(of: $0) }
        return [
            sample(.greeting, PeerGreeting(purpose: .bulk, clusterID: 1, sender: one, receiver: two).encode),
            sample(.greetingAnswer, answer.encode), sample(.roster, roster.encode),
            sample(.request, PeerRequest(number: 1, question: .renew(LeaseID(2))).encode),
            sample(.answer, PeerAnswer(number: 1, content: .timeToLive(remaining: 2, granted: 3)).encode),
            sample(.renewals, PeerRenewals([LeaseID(1)]).encode),
            sample(.joinRequest, JoinRequest(report: report).encode),
            sample(
                .joinAnswer, JoinAnswer.running(clusterID: 1, leaderURLs: ["http://a:1"], reason: "b").encode),
            sample(.status, StatusMessage(status: status, key: 4).encode),
            sample(.checkpointHead) { $0 += head.encoded() },
            sample(.checkpointAnswer, CheckpointAnswer(isInstalled: false, reason: "a").encode),
        ] + (try messages(configuration)).map { sample(.replica, $0.encode) }
    }

    private static func messages(_ configuration: Configuration) throws -> [ReplicaMessage] {
        let (one, two) = (ProcessID(1), ProcessID(2))
        let (ballot, slot) = (Ballot(round: 3, process: one), Slot(4))
        let id = ProposalID(process: one, number: 5)
        let quorums: [QuorumSystem] = [
            .flexible(phase1: 2, phase2: 1), .grid(rows: [[one, two]]),
            .weighted([.init(one, 2), .init(two, 2)], phase1: 4, phase2: 1),
        ]
        var entries: [Entry] = [.noop, .payload(id, Payload([1, 2])), .configuration(id, configuration)]
        for system in quorums {
            let other = try Configuration(
                epoch: 2, voters: [one, two], learners: [ProcessID(3)], quorums: system)
            entries.append(.configuration(id, other))
        }
        let chunk = AcceptedChunk(first: slot, entries: entries, runs: [.init(first: slot, ballot: ballot)])
        return [
            .canvass(.init(ballot: ballot, epoch: 1)),
            .prepare(.init(ballot: ballot, epoch: 1, from: slot, successorOf: ballot, progress: 2)),
            .promise(
                .init(ballot: ballot, epoch: 1, chosenUpTo: slot, floor: slot, last: slot, chunk: chunk)),
            .accept(.init(ballot: ballot, epoch: 1, first: slot, entries: entries, chosenUpTo: slot)),
            .heartbeat(.init(ballot: ballot, round: 1, chosenUpTo: slot, isPulse: true)),
            .forward(
                .init(
                    ballot: ballot, incarnation: 1, sequence: 2,
                    request: .proposals([Proposal(id: id, payload: Payload([1]))]))),
            .forward(
                .init(
                    ballot: ballot, incarnation: 1, sequence: 2,
                    request: .reconfiguration(id, .replace(one, with: two)))),
            .forwardRefused(.init(incarnation: 1, sequence: 2, proposals: [id], refusal: .busy)),
            .readAnswer(.init(incarnation: 1, number: 2, ballot: ballot, at: slot)),
        ]
    }
}
