import Automata
import Foundation
import GlobalSnapshot
import Multicast
import Paxos
import Simulation
import Testing

@testable import GroupCommunication
@testable import RollbackRecovery

/// What processes that talk to each other by `Hosting` say, as bytes.
@Suite("Wire forms") struct WireFormTests {
    private static let ballot = Ballot(round: 3, process: ProcessID(.max))
    private static let id = MulticastID(sender: ProcessID(7), number: 300)
    private static let vote = SynodVote(ballot: ballot, value: Payload("v"))
    private static let consensus: [SynodMessage] = [
        .prepare(ballot), .promise(ballot, nil), .promise(ballot, vote), .accept(vote), .accepted(vote),
        .nack(ballot, promised: .none), .chosen(Payload([])),
    ]
    private static let group: [GroupMessage] =
        [
            .multicast(1, .data(id, Payload([UInt8](repeating: 5, count: 300)))),
            .multicast(2, .digest([0, .max])), .multicast(2, .progress([3])),
            .multicast(.max, .missing(ProcessID(1), 2...9)), .presence(4), .join(ProcessID(5), 3),
            .invited(4),
            .leave(1, ProcessID(2)),
            .wedge(6), .report(7, Holdings(counts: [1, 2], held: [.init(id: id, payload: Payload("x"))])),
            .install(8, Payload("s")), .excluded(9),
        ] + consensus.map { .consensus(3, $0) }
    private static let stateful: [StatefulMessage] =
        group.map(StatefulMessage.group) + [
            .wanted(2, .max), .lacking(3),
            .part(
                StatePart(since: 2, view: 4, counts: [0, .max], total: 9, offset: 7, bytes: Payload([1, 2]))),
        ]

    private static let channel = ChannelID(from: ProcessID(1), to: ProcessID(2))
    private static let snapshot = SnapshotID(initiator: ProcessID(1), sequence: 2)
    private static let era = Era(view: 3, returns: 4)
    private static let abortions: [SnapshotAbortion] = [
        .departed(ProcessID(1)), .tooManySnapshots(at: ProcessID(1)), .channelTooLong(channel),
        .topologyDiffers(at: ProcessID(2)), .cancelled(by: ProcessID(3)), .joined(ProcessID(4)), .wentBack,
        .inconsistent(channel),
    ]
    private static let words: [ProgramWord] =
        [
            .application(Payload("a"), era), .marker(snapshot, era), .marker(.epoch(SnapshotEpoch(7)), era),
            .part(Payload([1, 2]), isLast: false), .part(Payload([]), isLast: true),
            .prepared(ReturnID(process: ProcessID(1), number: 2, view: 3)),
        ] + abortions.map { .aborted(snapshot, $0) }
    private static let program: [ProgramMessage] =
        group.map(ProgramMessage.membership) + words.map { .channel(.data(9, $0)) } + [
            .channel(.acknowledged(8)), .credit(ChannelCredit(messages: 1, parts: 2)),
        ]

    private static var parcels: [ProgramParcel] {
        var piece = SnapshotPiece(
            process: ProcessID(1), isInitiator: true, state: Payload("s"), sources: [ProcessID(2)])
        piece.messages = [RecordedMessage(channel: channel, payload: Payload("m"))]
        piece.whiteSent = [ChannelCount(channel: channel, count: 5)]
        let late = LateMessage(message: piece.messages[0], receipt: 3)
        let contents: [SnapshotReport.Content] = [.piece(piece), .late(late), .aborted(.wentBack)]
        let tally = ChannelTally(sent: piece.whiteSent, received: [])
        let past = ProcessPast(state: Payload("p"), messages: piece.messages, sent: piece.whiteSent)
        return contents.map { .report(SnapshotReport(id: snapshot, $0), tally) } + [
            .past(ReturnID(process: ProcessID(1), number: 2, view: 3), past)
        ]
    }

    private static let flood: [FloodingMulticast.Frame] = [
        .data(3, FloodMessage(id: id, payload: Payload("f"))), .acknowledged(.max),
    ]
    private static let skeen: [SkeenMulticast.Frame] = [
        .data(1, .data(id, Payload([]))), .data(2, .proposal(id, Priority(5, ProcessID(6)))),
        .data(3, .final(id, Priority(.max, ProcessID(1)))), .acknowledged(4),
    ]

    private static let reports: [SnapshotReport] = parcels.compactMap {
        if case .report(let report, _) = $0 { report } else { nil }
    }
    private static let markers: [ChandyLamport.Message] =
        [.application(Payload("a")), .marker(snapshot)] + reports.map { .report($0) }
    private static let colours: [LaiYang.Message] =
        [.application(Payload("a"), SnapshotEpoch(3)), .colour(.zero)] + reports.map { .report($0) }
    private static let memories = [
        SynodMemory(acceptor: SynodAcceptor(), ballot: .none),
        SynodMemory(acceptor: SynodAcceptor(promised: ballot, vote: vote), ballot: ballot),
    ]

    private static func encode(_ value: some WireForm) -> [UInt8] {
        var form = ByteForm()
        value.append(to: &form)
        return form.bytes
    }

    private static func decode<Value: WireForm>(_ type: Value.Type, _ bytes: [UInt8]) throws -> Value {
        try bytes.withUnsafeBytes { bytes in
            var reader = ByteFormReader(bytes)
            let value = try Value(from: &reader)
            try reader.end()
            return value
        }
    }

    /// How much of the processor's time each kind is fuzzed: `SYNOD_FUZZ_SECONDS`, or what 20,000 changes take.
    private static let seconds = ProcessInfo.processInfo.environment["SYNOD_FUZZ_SECONDS"].flatMap(
        UInt64.init)

    private static var processorSeconds: UInt64 {
        var time = timespec()
        clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time)
        return UInt64(time.tv_sec)
    }

    private func hold<Value: WireForm & Equatable>(_ values: [Value]) throws {
        for value in values {
            let bytes = Self.encode(value)
            #expect(try Self.decode(Value.self, bytes) == value)
            for count in 0..<min(bytes.count, 60) {
                #expect(throws: ByteFormError.self) { try Self.decode(Value.self, Array(bytes[..<count])) }
            }
        }
        var random = SeededRandom(seed: 11)
        let end = Self.seconds.map { Self.processorSeconds + $0 }
        var changes = 0
        while end.map({ Self.processorSeconds < $0 }) ?? (changes < 20_000) {
            var bytes = Self.encode(random.element(values))
            for _ in 0...random.number(in: 0...3) {
                bytes[random.number(in: 0...bytes.count - 1)] = UInt8(random.number(in: 0...255))
            }
            if random.chance(50_000) { bytes += Self.encode(random.element(values)) }
            changes += 1
            if let value = try? Self.decode(Value.self, bytes), Self.encode(value) != bytes {
                Issue.record("\(bytes) is read as \(value), which is written otherwise")
                return
            }
        }
        if Self.seconds != nil { print("\(Value.self): \(changes) changed forms") }
    }

    enum Kind: CaseIterable {
        case group, stateful, program, parcels, flood, skeen, markers, colours, memories
    }

    @Test(
        "every message is read as it was written, none from a part of its bytes, and changed ones are refused or read whole",
        arguments: Kind.allCases)
    func forms(kind: Kind) throws {
        switch kind {
        case .group: try hold(Self.group)
        case .stateful: try hold(Self.stateful)
        case .program: try hold(Self.program)
        case .parcels: try hold(Self.parcels)
        case .flood: try hold(Self.flood)
        case .skeen: try hold(Self.skeen)
        case .markers: try hold(Self.markers)
        case .colours: try hold(Self.colours)
        case .memories: try hold(Self.memories)
        }
    }

    /// Processes of before and after a release belong together as long as they say the same version. Whoever changes how
    /// something is written raises that, and writes down here what the forms of the new version are.
    @Test("messages have the bytes that belong to their protocol's version")
    func versions() {
        func name(_ values: [some WireForm]) -> String {
            var hash = StableHash()
            for value in values { hash.combine(Self.encode(value)) }
            return "\(hash)"
        }
        #expect(MonitoredGroupMember.protocolVersion == 2)
        #expect(name(Self.group) == "c47f8170c62955bc2dabc09728deb2e9")
        #expect(StatefulMember.protocolVersion == 3)
        #expect(name(Self.stateful) == "773baf4a2cd799b705361b4d8180bd53")
        #expect(RecoverableProcess.protocolVersion == 2)
        #expect(
            name(Self.program) + name(Self.parcels)
                == "1ade194814156e4f19f05085a446a1cfde1b8185d4b6a6b06ab33db07a18ea57")
    }
}
