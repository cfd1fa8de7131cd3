import Automata
import Paxos
import Replica
import Simulation
import Testing

@testable import ClusterSimulation

@Suite("Salvage of damaged WAL files") struct LogSalvageTests {
    private static let ballots = (1...3).map { Ballot(round: $0, process: ProcessID(1)) }
    private let settings: MemberHost.Settings
    private let stored = ReplicaDurableState(
        bootstrap: Configuration(voters: [ProcessID(1), ProcessID(2), ProcessID(3)]))

    init() {
        var random = SeededRandom(seed: 1)
        var settings = MemberPlan(MemberRun.Options(seed: 1), from: &random).host
        settings.replica.process = ProcessID(2)
        settings.segmentBytes = 8 << 10
        settings.startTime = 1_000
        self.settings = settings
    }

    private func accepted(_ slot: UInt64, at ballot: Ballot) -> ReplicaRecord {
        let id = ProposalID(process: ProcessID(1), number: ballot.round * 100 + slot)
        let entries: [Entry] = [.payload(id, Payload("value"))]
        return .accepted(.init(ballot: ballot, first: Slot(slot), entries: entries, chosenUpTo: .zero))
    }

    /// Two segments in which a later ballot overwrites a slot. Each record is acknowledged before the next.
    private func written(endingWith last: ReplicaRecord) throws -> SimulatedFiles {
        let files = SimulatedFiles(random: SeededRandom(seed: 4))
        var log = try SimulatedLog<Never>(files, segmentBytes: settings.segmentBytes) { _ in }
        func write(_ records: [ReplicaRecord]) {
            for record in records {
                log.append(record)
                _ = log.begin()
                #expect(log.carryOut().durable != nil)
            }
        }
        let (first, second) = (Self.ballots[0], Self.ballots[1])
        write([.started(incarnation: 1, isMember: true), .promised(first)])
        write((1...3).map { accepted($0, at: first) })
        log.cut([.started(incarnation: 1, isMember: true), .promised(first)])
        write([.started(incarnation: 2, isMember: true), .promised(second)])
        write([accepted(3, at: second), accepted(4, at: second), last])
        return files
    }

    private func recover(_ files: SimulatedFiles) throws -> (state: ReplicaDurableState, wasReplaced: Bool) {
        let recovered = try SimulatedLog<Never>.recover(files, settings, stored: stored)
        var state = stored
        for record in recovered.records { try state.absorb(record) }
        return (state, recovered.wasReplaced)
    }

    private func flip(_ offset: Int, of path: String, in files: SimulatedFiles) -> SimulatedFiles {
        let copy = files.copied()
        copy.damage(path) { $0[offset] ^= 1 << UInt8(offset % 7) }
        return copy
    }

    private func expectNothingForgotten(
        _ found: ReplicaDurableState, of whole: ReplicaDurableState, _ place: Int
    ) {
        #expect(found.acceptor.promised == whole.acceptor.promised, "byte \(place)")
        #expect(found.incarnation >= whole.incarnation, "byte \(place)")
        let (log, original) = (found.acceptor.accepted, whole.acceptor.accepted)
        let missing = (1...original.last.rawValue).map { Slot($0) }.filter {
            $0 > log.last || log[$0] != original[$0] || log.ballot(at: $0) != original.ballot(at: $0)
        }
        #expect(missing.count <= 1, "byte \(place)")
        for slot in missing {
            let lost = found.lostVotes ?? LostVotes()
            let isBounded = slot <= lost.upTo && original.ballot(at: slot) <= lost.ballot
            #expect(isBounded || lost.includesLastWrite && slot == original.last, "byte \(place)")
        }
    }

    @Test(
        "after any flipped bit the promise is known, and a lost vote is reported", arguments: [true, false])
    func everyByte(endsWithPromise: Bool) throws {
        let files = try written(
            endingWith: endsWithPromise ? .promised(Self.ballots[2]) : accepted(5, at: Self.ballots[1]))
        let whole = try recover(files.copied()).state
        let segments = files.paths.filter { $0.hasSuffix(".wal") && !$0.contains("spare") }
        #expect(segments.count == 2)
        for path in segments {
            let last = try #require(files.bytes(of: path)?.lastIndex { $0 != 0 })
            for offset in Array(0..<48) + [104, 2_000] + Array(4_092...last) {
                let copy = flip(offset, of: path, in: files)
                let first = try recover(copy)
                #expect(first.wasReplaced, "byte \(offset)")
                expectNothingForgotten(first.state, of: whole, offset)
                guard offset % 16 == 0 else { continue }
                let second = try recover(copy)
                #expect(!second.wasReplaced && second.state == first.state, "byte \(offset)")
            }
        }
    }

    @Test("a power failure at any point of the replacement loses neither records nor the repair")
    func interrupted() throws {
        let files = try written(endingWith: accepted(5, at: Self.ballots[1]))
        let whole = try recover(files.copied()).state
        let path = try #require(files.paths.first { $0.hasSuffix("2.wal") && !$0.contains("spare") })
        let last = try #require(files.bytes(of: path)?.lastIndex { $0 != 0 })
        var interruptions = 0
        for operations in 0..<100 {
            let copy = flip(last, of: path, in: files)
            copy.stop(afterOperations: operations)
            if (try? recover(copy)) == nil { interruptions += 1 }
            _ = copy.losePower()
            let found = try recover(copy).state
            #expect(found.lostVotes?.includesLastWrite == true)
            expectNothingForgotten(found, of: whole, operations)
        }
        #expect((5..<100).contains(interruptions))
    }
}
