import Automata
import Simulation
import Testing

@testable import RollbackRecovery

/// Three banks on channels that lose what is in flight whenever one of their ends restarts or is excluded.
private struct Banks {
    static let names = ["a", "b", "c"]

    var random: SeededRandom
    var channels = names.map { ResumableChannels($0, size: 3, latestSnapshot: nil, resumed: nil, nonce: 0) }
    var balances = [100, 100, 100]
    var stored: [(number: SnapshotNumber, balances: [Int], inTransit: [[(String, Payload)]])?] = [
        nil, nil, nil,
    ]
    /// By sender and receiver.
    var links: [[[Payload]]] = names.map { _ in names.map { _ in [] } }
    var view: UInt64 = 0
    var rollbacks = 0

    mutating func change(
        _ index: Int, _ body: (inout ResumableChannels, inout [ResumableChannels.Output]) -> Void
    ) {
        var outputs: [ResumableChannels.Output] = []
        body(&channels[index], &outputs)
        for output in outputs {
            switch output {
            case .send(let payload, let name): links[index][Self.names.firstIndex(of: name)!].append(payload)
            case .deliver(let payload, _): balances[index] += Int(payload.bytes[0])
            }
        }
    }

    mutating func rejoin(_ index: Int) {
        for other in 0..<3 { (links[index][other], links[other][index]) = ([], []) }
        view += 1
        for each in 0..<3 { change(each) { [view] in $0.installed(view, names: Self.names, &$1) } }
    }

    mutating func snapshot(at index: Int) {
        let records = (0..<3).map { channels[$0].record(Payload([])) }
        guard Set(records.map(\.timeline)).count == 1 else { return }
        let inTransit = (0..<3).map { sender in
            (0..<3).flatMap { receiver in
                records[sender].inTransit(
                    from: Self.names[sender], to: Self.names[receiver], whose: records[receiver]
                )
                .map { (Self.names[receiver], $0) }
            }
        }
        #expect(balances.reduce(0, +) + inTransit.joined().reduce(0) { $0 + Int($1.1.bytes[0]) } == 300)
        let number = SnapshotNumber(
            origin: 7,
            generation: records[0].generation, clock: records.reduce(0) { $0 + $1.clock })
        stored[index] = (number, balances, inTransit)
        change(index) { $0.setLatestSnapshot(number, &$1) }
    }

    mutating func step(crashes: Bool, isCalm: Bool = false) {
        let (index, other) = (random.index(3), random.index(3))
        switch isCalm ? random.index(70) : random.index(100) {
        case 0..<60 where !links[other][index].isEmpty:
            let message = links[other][index].removeFirst()
            change(index) { $0.received(message, from: Self.names[other], &$1) }
        case 60..<70:
            let duty = channels[index].duty
            if duty == .begin || duty == .takeSnapshots { snapshot(at: index) }
            guard duty == .begin || duty == .rollBack, let past = stored[index] else { return }
            let timeline = channels[index].nextTimeline(nonce: UInt32(truncatingIfNeeded: random.next()))
            (links, balances, rollbacks) = (links.map { $0.map { _ in [] } }, past.balances, rollbacks + 1)
            for each in 0..<3 {
                let record = ProcessRecord(
                    origin: 7,
                    timeline: timeline, state: Payload([]), inTransit: past.inTransit[each])
                change(each) { $0.wentBack(to: record, &$1) }
            }
        case 70..<97 where index != other && channels[index].hasState && balances[index] > 0:
            balances[index] -= 1
            change(index) { _ = $0.send(Payload([1]), to: Self.names[other], &$1) }
        case 97: rejoin(index)
        case 98 where channels[index].hasState:
            let record = crashes && random.coin() ? nil : channels[index].record(Payload([]))
            channels[index] = ResumableChannels(
                Self.names[index], size: 3, latestSnapshot: stored[index]?.number, resumed: record,
                nonce: random.next())
            if record == nil { balances[index] = 100 }
            rejoin(index)
        default: break
        }
    }
}

@Suite("Channels that outlast restarts") struct ResumableChannelsTests {
    @Test("money is conserved, and only a crash causes a rollback", arguments: [false, true])
    func conservation(crashes: Bool) {
        var rollbacks = 0
        for seed in 1...30 as ClosedRange<UInt64> {
            var banks = Banks(random: SeededRandom(seed: seed))
            banks.rejoin(0)
            for _ in 0..<1500 { banks.step(crashes: crashes) }
            for _ in 0..<2500 { banks.step(crashes: crashes, isCalm: true) }
            #expect(banks.balances.reduce(0, +) == 300, "seed \(seed)")
            #expect(banks.channels.allSatisfy { $0.duty == .takeSnapshots }, "seed \(seed)")
            rollbacks += banks.rollbacks
        }
        #expect(crashes ? rollbacks > 60 : rollbacks == 30)
    }

    @Test(
        "a process that resumes twice from one record causes a rollback, and another program's snapshot never does"
    )
    func oldDirectories() {
        var banks = Banks(random: SeededRandom(seed: 1))
        func restart(from record: ProcessRecord?, snapshot: SnapshotNumber?) {
            banks.channels[2] = ResumableChannels(
                "c", size: 3, latestSnapshot: snapshot, resumed: record, nonce: banks.random.next())
            banks.rejoin(2)
            for _ in 0..<500 { banks.step(crashes: false, isCalm: true) }
        }
        restart(from: nil, snapshot: nil)
        let copy = banks.channels[2].record(Payload([]))
        restart(from: copy, snapshot: nil)
        #expect(banks.rollbacks == 1)
        restart(from: copy, snapshot: nil)
        #expect(banks.rollbacks == 2)
        restart(from: nil, snapshot: SnapshotNumber(origin: 8, generation: 99, clock: 0))
        #expect(banks.rollbacks == 2 && banks.channels[0].duty == .reportStrangers(["c"]))
    }

    @Test("what waits for an absent process has a limit")
    func limit() {
        var channels = ResumableChannels(
            "a", size: 2, latestSnapshot: nil, resumed: .init(origin: 7, timeline: 1, state: Payload([])),
            nonce: 0)
        var outputs: [ResumableChannels.Output] = []
        let payload = Payload([UInt8](repeating: 0, count: 1 << 20))
        #expect((0..<100).count { _ in channels.send(payload, to: "b", &outputs) } == 64 && outputs.isEmpty)
    }
}
