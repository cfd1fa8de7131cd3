import Automata

/// Channels between named processes that outlast views and orderly restarts, on top of `RecoverableProcess`. They also
/// decide when the program must roll back.
///
/// A sender retains each message until it is acknowledged. After each view and each rollback, the processes greet each
/// other with their timelines. Two processes of one timeline resend what the other lacks. A process that has crashed has
/// no timeline, so once all are present, the one with the latest snapshot rolls the program back.
package struct ResumableChannels: Hashable, Sendable {
    package enum Output: Hashable, Sendable {
        case send(Payload, to: String)
        case deliver(Payload, from: String)
    }

    /// What the host is to do for the program as a whole.
    package enum Duty: Hashable, Sendable {
        case none
        /// All processes are present, and their states fit together.
        case takeSnapshots
        /// The program has never run. Take its first snapshot, store it, and roll back to it.
        case begin
        case rollBack
        /// Only so many processes are present, or more than the program has.
        case reportCount(Int)
        /// A process has lost its state, and no process has a snapshot.
        case reportNoSnapshot
        /// These processes have directories of another program of the same name.
        case reportStrangers([String])
    }

    private struct Greeting: Hashable, Sendable {
        let origin: UInt64
        let timeline: UInt64
        let snapshot: SnapshotNumber?
    }

    private struct Peer: Hashable, Sendable {
        let name: String
        var greeting: Greeting?
        /// What has been received since the last acknowledgement.
        var unacknowledgedBytes: Int = 0
    }

    private enum Tag: UInt8 {
        case greeting = 1
        case data, acknowledgement
    }

    /// Of the messages that are retained for one process.
    package static let retentionLimit: Int = 64 << 20
    private static let bytesPerAcknowledgement: Int = 64 << 10

    private let name: String
    private let size: Int
    /// Without the application's state.
    private var record: ProcessRecord
    private var snapshot: SnapshotNumber?
    private var view: UInt64?
    private var peers: [Peer] = []
    /// Rises with each view and each rollback, which are the events that can call for another recovery.
    package private(set) var round: UInt64 = 0

    /// - Parameters:
    ///   - size: the number of the program's processes.
    ///   - resumed: what the process saved when it left.
    ///   - nonce: random.
    package init(
        _ name: String, size: Int, latestSnapshot: SnapshotNumber?, resumed: ProcessRecord?, nonce: UInt64
    ) {
        (self.name, self.size, snapshot) = (name, size, latestSnapshot)
        record = resumed ?? ProcessRecord(origin: 0, timeline: 0, state: Payload([]))
        record.state = Payload([])
        record.run = ProcessRecord.Run(count: record.run.count + 1, nonce: nonce)
    }

    private var ownOrigin: UInt64 { record.origin != 0 ? record.origin : snapshot?.origin ?? 0 }
    /// Zero before the program's first snapshot.
    package var origin: UInt64 { ([ownOrigin] + peers.compactMap(\.greeting?.origin)).first { $0 != 0 } ?? 0 }
    package var hasState: Bool { record.timeline != 0 }
    package var generation: UInt64 { record.generation }
    /// This process's place among the names, and their number.
    package var rank: (place: Int, of: Int) { (peers.count { $0.name < name }, size) }

    package var duty: Duty {
        guard view != nil else { return .none }
        guard peers.count + 1 == size else { return .reportCount(peers.count + 1) }
        let greetings: [Greeting] = peers.compactMap(\.greeting)
        guard greetings.count == peers.count else { return .none }
        let strangers: [String] = peers.filter { ![0, origin].contains($0.greeting?.origin) }.map(\.name)
        guard strangers.isEmpty else { return .reportStrangers(strangers) }
        let isOneTimeline: Bool = greetings.allSatisfy { $0.timeline == record.timeline }
        if isOneTimeline, hasState { return .takeSnapshots }
        guard let latest = (greetings.compactMap(\.snapshot) + [snapshot].compactMap { $0 }).max() else {
            return !isOneTimeline ? .reportNoSnapshot : rank.place == 0 ? .begin : .none
        }
        let isFirstHolder: Bool = !peers.contains { $0.greeting?.snapshot == latest && $0.name < name }
        return snapshot == latest && isFirstHolder ? .rollBack : .none
    }

    /// A timeline of a later generation than any that a present process knows.
    package func nextTimeline(nonce: UInt32) -> UInt64 {
        let known: [UInt64] = peers.compactMap(\.greeting).flatMap {
            [$0.timeline >> 32, $0.snapshot?.generation ?? 0]
        }
        return (known.reduce(max(generation, snapshot?.generation ?? 0), max) + 1) << 32 | UInt64(nonce)
    }

    // MARK: Events

    /// - Parameter view: nil if the process is in none.
    package mutating func installed(_ view: UInt64?, names: [String], _ outputs: inout [Output]) {
        (self.view, peers) = (view, names.filter { $0 != name }.map { Peer(name: $0) })
        round += 1
        greet(&outputs)
    }

    package mutating func wentBack(to past: ProcessRecord, _ outputs: inout [Output]) {
        record = past
        record.state = Payload([])
        installed(view, names: peers.map(\.name), &outputs)
    }

    /// A snapshot was stored, or was found to be unreadable.
    package mutating func setLatestSnapshot(_ number: SnapshotNumber?, _ outputs: inout [Output]) {
        let isOlder: Bool = snapshot.map { known in number.map { $0 < known } ?? true } ?? false
        snapshot = number
        // The others may be waiting for this process to use the snapshot that it has announced.
        if isOlder { greet(&outputs) }
    }

    private func greet(_ outputs: inout [Output]) {
        for peer in peers {
            var form: ByteForm = header(
                .greeting, record.channels.first { $0.name == peer.name }?.received ?? 0)
            for word in [record.run.count, record.run.nonce, view ?? 0, ownOrigin] { form.append(word) }
            form.append([snapshot].compactMap { $0 }) {
                $0.append($1.generation)
                $0.append($1.clock)
            }
            outputs.append(.send(Payload(form.bytes), to: peer.name))
        }
    }

    private func header(_ tag: Tag, _ number: UInt64) -> ByteForm {
        var form = ByteForm()
        form.append(tag.rawValue)
        form.append(record.timeline)
        form.append(number)
        return form
    }

    package mutating func received(_ message: Payload, from sender: String, _ outputs: inout [Output]) {
        guard let peer = peers.firstIndex(where: { $0.name == sender }) else { return }
        _ = message.read { reader in
            let (tag, timeline, number): (Tag?, UInt64, UInt64) = (
                Tag(rawValue: try reader.byte()), try reader.word(), try reader.word()
            )
            let wasOpen: Bool = isOpen(peers[peer])
            if tag == .greeting {
                let run = ProcessRecord.Run(count: try reader.word(), nonce: try reader.word())
                if hasState, timeline == record.timeline {
                    check(run, received: number, of: sender, &outputs)
                }
                guard try reader.word() == view else { return }
                let origin: UInt64 = try reader.word()
                let latest: SnapshotNumber? = try reader.list {
                    SnapshotNumber(origin: origin, generation: try $0.word(), clock: try $0.word())
                }.first
                peers[peer].greeting = Greeting(origin: origin, timeline: timeline, snapshot: latest)
            }
            guard hasState, timeline == record.timeline else { return }
            let place: Int = record.place(of: sender)
            guard tag != .data else { return onData(try reader.payload(), number, peer, place, &outputs) }
            record.channels[place].acknowledge(number)
            guard tag == .greeting, !wasOpen else { return }
            let channel: ProcessRecord.Channel = record.channels[place]
            for offset in 0..<channel.retained.count {
                transmit(
                    channel.retained[offset], channel.acknowledged + UInt64(offset) + 1, to: sender, &outputs)
            }
        }
    }

    /// A process that has resumed from an outdated copy of its directory does not fit the others. This one then gives up
    /// its timeline, which makes the program roll back.
    private mutating func check(
        _ run: ProcessRecord.Run, received: UInt64, of sender: String, _ outputs: inout [Output]
    ) {
        let place: Int = record.place(of: sender)
        let channel: ProcessRecord.Channel = record.channels[place]
        if run == channel.run || run.count > channel.run.count,
            (channel.acknowledged...channel.sent).contains(received)
        {
            record.channels[place].run = run
            return
        }
        record.timeline = 0
        round += 1
        greet(&outputs)
    }

    private mutating func onData(
        _ payload: Payload, _ number: UInt64, _ peer: Int, _ place: Int, _ outputs: inout [Output]
    ) {
        guard number == record.channels[place].received + 1 else { return }
        record.channels[place].received = number
        outputs.append(.deliver(payload, from: peers[peer].name))
        peers[peer].unacknowledgedBytes += payload.count + 1024
        guard peers[peer].unacknowledgedBytes >= Self.bytesPerAcknowledgement else { return }
        peers[peer].unacknowledgedBytes = 0
        outputs.append(.send(Payload(header(.acknowledgement, number).bytes), to: peers[peer].name))
    }

    private func isOpen(_ peer: Peer) -> Bool { hasState && peer.greeting?.timeline == record.timeline }

    private func transmit(
        _ payload: Payload, _ number: UInt64, to receiver: String, _ outputs: inout [Output]
    ) {
        var form: ByteForm = header(.data, number)
        form.append(payload)
        outputs.append(.send(Payload(form.bytes), to: receiver))
    }

    // MARK: The application

    /// Returns false, and sends nothing, if too much is retained for that process.
    package mutating func send(_ payload: Payload, to receiver: String, _ outputs: inout [Output]) -> Bool {
        let place: Int = record.place(of: receiver)
        guard record.channels[place].retainedBytes < Self.retentionLimit else { return false }
        record.channels[place].retain(payload)
        if peers.contains(where: { $0.name == receiver && isOpen($0) }) {
            transmit(payload, record.channels[place].sent, to: receiver, &outputs)
        }
        return true
    }

    package mutating func record(_ state: Payload) -> ProcessRecord {
        record.clock += 1
        var recorded: ProcessRecord = record
        recorded.state = state
        return recorded
    }
}
