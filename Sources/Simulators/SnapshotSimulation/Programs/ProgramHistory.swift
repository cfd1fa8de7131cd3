import Automata
import GlobalSnapshot

/// What the applications of a program have done, as seen from outside, for as long as the same processes take part.
struct ProgramHistory {
    /// Snapshots that were asked for up to this one may have begun before.
    let lastRequest: UInt64
    private let topology: SnapshotTopology
    private var events: [RunEvent] = []
    private var sent: [ChannelCount] = []
    private var received: [ChannelCount] = []

    init(_ processes: [ProcessID], after lastRequest: UInt64) {
        topology = .complete(processes)
        self.lastRequest = lastRequest
    }

    private static func next(in channel: ChannelID, _ counts: inout [ChannelCount]) -> MessageID {
        let place = counts.firstIndex { $0.channel == channel } ?? counts.count
        if place == counts.count { counts.append(ChannelCount(channel: channel, count: 0)) }
        counts[place].count += 1
        return MessageID(channel: channel, number: counts[place].count)
    }

    mutating func sent(_ payload: Payload, by process: ProcessID, to other: ProcessID) {
        let message = Self.next(in: ChannelID(from: process, to: other), &sent)
        events.append(RunEvent(process, .sent(message, payload)))
    }

    mutating func received(_ payload: Payload, by process: ProcessID, from other: ProcessID) {
        let message = Self.next(in: ChannelID(from: other, to: process), &received)
        events.append(RunEvent(process, .received(message, payload)))
    }

    mutating func recorded(_ id: SnapshotID, by process: ProcessID) {
        events.append(RunEvent(process, .recorded(id)))
    }

    /// Why the snapshot cannot have occurred; nil where a run is found in which it does.
    func violation(of snapshot: RecordedSnapshot) -> String? {
        do {
            let verifier = try SnapshotVerifier(topology: topology, run: events, order: .fifo)
            try verifier.check(snapshot)
            _ = try verifier.witness(for: snapshot)
            return nil
        } catch { return "\(error)" }
    }
}
