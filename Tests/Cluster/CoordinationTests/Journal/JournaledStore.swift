import Automata
import Member
import Paxos

@testable import Coordination

/// A store in memory to which commands are applied as a member applies them, with a change journal.
final class JournaledStore {
    struct Line: Equatable {
        let revision: Int64
        let key: String
        let time: Int64
        let principal: String?
    }

    let store = MemoryStore()
    private var applier: Applier
    private let retention: ChangeJournal.Retention?
    var now: Int64 = 1000
    /// How far the wall clock is ahead of `now`.
    var clockError: Int64 = 0

    init(bytes: Int? = 1 << 30, milliseconds: Int64 = 1 << 40) throws {
        retention = bytes.map { ChangeJournal.Retention(milliseconds: milliseconds, bytes: $0) }
        applier = try store.read { try Applier(from: $0) }
        applier.recording = ChangeRecording(retention: retention)
    }

    var revision: Int64 { applier.ledger.revision }

    func restart(recording: Bool = true) throws {
        applier = try store.read { try Applier(from: $0) }
        applier.recording = ChangeRecording(retention: recording ? retention : nil)
    }

    /// All of them go into one transaction.
    @discardableResult func apply(_ payloads: [Payload]) throws -> [any SpaceOutcome] {
        let first = applier.applied.next
        let entries: [Entry] = payloads.enumerated().map {
            .payload(ProposalID(process: ProcessID(1), number: first.rawValue + UInt64($0)), $1)
        }
        applier.enqueue(first: first, entries)
        applier.awaited = .all
        applier.recording.unixMilliseconds = now + clockError
        applier.recording.now = Instant.zero + .milliseconds(UInt64(now))
        var outcomes: [any SpaceOutcome] = []
        while applier.hasWork {
            let batch = try store.write { try applier.batch(in: $0) }
            outcomes += batch.results.map(\.outcome)
            applier.adopt(batch)
        }
        return outcomes
    }

    @discardableResult func apply(_ command: some SpaceCommand, by principal: String = "") throws
        -> any SpaceOutcome
    {
        try apply([wrap(command.command, by: principal)])[0]
    }

    func wrap(_ command: Command, by principal: String) -> Payload {
        OriginEnvelope.wrap(
            command, from: ClientLabel(address: "10.0.0.1", principal: principal.utf8), at: now + clockError)
    }

    static func put(_ key: String, _ value: String = "v") -> KeyValueCommand {
        .put(PutOperation(key: Array(key.utf8), value: Array(value.utf8)))
    }

    func journal<R>(_ body: (JournalReader) throws -> R) throws -> R {
        try store.read { try body(JournalReader($0)) }
    }

    func lines(after revision: Int64 = 0) throws -> [Line] {
        var lines: [Line] = []
        try journal {
            try $0.visit(after: revision) {
                lines.append(
                    Line(
                        revision: $0.revision, key: String(decoding: $0.key, as: UTF8.self),
                        time: $0.unixMilliseconds,
                        principal: $0.origin.client?.principal))
            }
        }
        return lines
    }

    func journalBytes() throws -> Int {
        var bytes = 0
        try store.read {
            try ChangeJournal.table.visit(in: $0) {
                bytes += $0.count + $1.count
                return true
            }
        }
        return bytes
    }
}
