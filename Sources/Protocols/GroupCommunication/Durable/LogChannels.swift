import Automata
import Multicast

/// Reliable FIFO channels among the members of one view, for `DurableLog`.
struct LogChannels: Hashable, Sendable {
    typealias Frame = ChannelFrame<LogMessage>
    typealias Output = LastingMember.Output

    private struct Peer: Hashable, Sendable {
        let process: ProcessID
        var unacknowledgedFrames: Int = 0
        var acknowledged: UInt64 = 0
        var idleTicks: Int = 0
        var retransmissions: Int = 0
        /// Ticks without an acknowledgement, less the time that the oldest frame takes on a slow link.
        var overdueTicks: Int = 0
    }

    struct EarlyFrame: Hashable, Sendable {
        let view: UInt64
        let frame: Frame
        let sender: ProcessID
    }

    private static let reorderLimit: Int = 4096
    private static let framesPerAcknowledgement: Int = 32
    /// Ticks before a retransmission, and the bytes for which it waits one tick more.
    private static let patience: (ticks: Int, bytesPerTick: Int) = (3, 256 << 10)

    /// About 100 kB/s.
    private static let slowLinkBytesPerTick: Int = 12_500

    private var view: UInt64 = 0
    private var peers: [Peer] = []
    private var channels = ReliableChannels<LogMessage>(to: [])
    /// From members that have installed a view before this one.
    private var early: [EarlyFrame] = []

    /// The members that have acknowledged nothing for about a second longer than they should need.
    var stuckPeers: [ProcessID] { peers.filter { $0.overdueTicks >= 8 }.map(\.process) }

    /// Returns the frames of that view that have arrived before it.
    mutating func install(_ next: View, as process: ProcessID) -> [EarlyFrame] {
        let others: [ProcessID] = next.members.filter { $0 != process }
        (view, peers) = (next.number, others.map { Peer(process: $0) })
        channels = ReliableChannels(to: others, limit: Self.reorderLimit)
        defer { early = [] }
        return early.filter { $0.view == next.number }
    }

    mutating func send(_ message: LogMessage, to receiver: ProcessID, _ outputs: inout [Output]) {
        guard let frame = channels.send(message, to: receiver) else { return }
        outputs.append(.send(.log(view: view, frame), to: receiver))
    }

    mutating func receive(
        _ frame: Frame, in number: UInt64, from sender: ProcessID, _ outputs: inout [Output]
    )
        -> [LogMessage]
    {
        if number > view, early.count < 64 {
            early.append(EarlyFrame(view: number, frame: frame, sender: sender))
        }
        guard number == view, let place = peers.firstIndex(where: { $0.process == sender }) else { return [] }
        let (messages, acknowledgement): ([LogMessage], Frame?) = channels.receive(frame, from: sender)
        if acknowledgement != nil { peers[place].unacknowledgedFrames += 1 }
        if peers[place].unacknowledgedFrames >= Self.framesPerAcknowledgement { acknowledge(place, &outputs) }
        return messages
    }

    private mutating func acknowledge(_ place: Int, _ outputs: inout [Output]) {
        peers[place].unacknowledgedFrames = 0
        let peer: ProcessID = peers[place].process
        outputs.append(.send(.log(view: view, channels.acknowledgement(to: peer)), to: peer))
    }

    mutating func onTick(_ outputs: inout [Output]) {
        for (place, peer) in peers.enumerated() {
            if peer.unacknowledgedFrames > 0 { acknowledge(place, &outputs) }
            let (acknowledged, backlog): (UInt64, Int) = channels.progress(to: peer.process)
            guard backlog > 0, acknowledged == peer.acknowledged else {
                peers[place] = Peer(process: peer.process, acknowledged: acknowledged)
                continue
            }
            let frames: [Frame] = channels.resend(to: peer.process, atMost: Self.reorderLimit)
            let sizes: [Int] = frames.map {
                if case .data(_, let message) = $0 { message.contentBytes } else { 0 }
            }
            let bytes: Int = sizes.reduce(0, +)
            if peer.idleTicks == 0, peer.retransmissions == 0 {
                peers[place].overdueTicks = -sizes[0] / Self.slowLinkBytesPerTick
            }
            peers[place].idleTicks += 1
            peers[place].overdueTicks += 1
            let patience: Int = Self.patience.ticks + bytes / Self.patience.bytesPerTick
            guard peers[place].idleTicks >= patience << min(peer.retransmissions, 2) else { continue }
            (peers[place].idleTicks, peers[place].retransmissions) = (0, peer.retransmissions + 1)
            outputs += frames.map { .send(.log(view: view, $0), to: peer.process) }
        }
    }
}
