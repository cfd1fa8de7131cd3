import Automata

// Protects state transfers: members tolerate more silence during one, and do not leave before it has ended.
//
// A member responds to `asks` only once it has the state. From that, every member knows whether a transfer is in
// progress.
extension LastingMember {
    struct TransferStatus: Hashable, Sendable {
        /// Ticks for which the tolerance outlasts the transfer, while applications load and release the state.
        var graceTicks = 0
        /// Selects the members that are asked next whether they have the state.
        var turn = 0
        /// When this member last made progress with providing a state.
        var lastProgress = Instant.zero
        /// Until then the application may be loading the state instead of reading events.
        var loadingDeadline = Instant.zero
        /// The origin of the first group that this process asked to join, until it has a state.
        var expectedOrigin: UInt64?
        var sentBytes: UInt64 = 0
        var receivedBytes: UInt64 = 0
    }

    private static let graceTicksLimit = 24
    /// Many members that join together would otherwise all ask each other at every tick.
    private static let askedPerTick = 4

    /// Bytes of state, including retransmissions.
    package var stateBytes: (sent: UInt64, received: UInt64) { (transfer.sentBytes, transfer.receivedBytes) }

    /// The other members that are not known to have the state.
    package var peersWithoutState: [ProcessID] { peers.filter { !$0.hasState }.map(\.process) }

    /// Whether the host must postpone `.leave`, because another member may still need this one's state.
    ///
    /// - Parameter hasApplication: false if the application has ended, so that no further transfer can start.
    package func owesState(leavingSince: Instant, hasApplication: Bool = true, at now: Instant) -> Bool {
        hasState && hasQuorum
            && peers.contains { !$0.hasState && !$0.wasDeclined && (hasApplication || $0.sentOffset != nil) }
            && now.since(max(leavingSince, transfer.lastProgress)) < monitoring.stateTimeout
    }

    /// Called at each tick and each new view.
    mutating func superviseTransfers(at now: Instant, _ outputs: inout [Output]) {
        guard view != nil else { return }
        let lacking = peersWithoutState
        if lacking.count > Self.askedPerTick { transfer.turn += Self.askedPerTick }
        for place in 0..<min(lacking.count, Self.askedPerTick) {
            outputs.append(.send(.asks(life), to: lacking[(transfer.turn + place) % lacking.count]))
        }
        let isTransferring = givesState && !(hasState && lacking.isEmpty)
        transfer.graceTicks = isTransferring ? Self.graceTicksLimit : max(0, transfer.graceTicks - 1)
        member?.member.tolerance = transfer.graceTicks > 0 ? monitoring.progressTimeout : .zero
        for promise in promises where now.since(promise.lastProgress) >= monitoring.stateTimeout {
            outputs.append(.report(.stateOverdue(for: promise.receiver)))
            onGave(nil, to: promise.receiver, promise.since)
        }
    }

    mutating func onWritingState(for receiver: ProcessID, at now: Instant) {
        guard let place = promises.firstIndex(where: { $0.receiver == receiver }) else { return }
        (promises[place].lastProgress, transfer.lastProgress) = (now, now)
    }

    mutating func onSending(_ part: StatePart, to receiver: ProcessID, at now: Instant) {
        transfer.sentBytes += UInt64(part.bytes.count)
        guard let place = peers.firstIndex(where: { $0.process == receiver }),
            peers[place].sentOffset != part.offset
        else { return }
        (peers[place].sentOffset, transfer.lastProgress) = (part.offset, now)
    }

    /// Called before the application gets its first state, or starts without one.
    mutating func reportIfStateIsLost(_ replacement: Payload?, _ outputs: inout [Output]) {
        guard let expected = transfer.expectedOrigin.take(), givesState, expected != lineage?.origin else {
            return
        }
        outputs.append(.report(.stateLost(replacement: replacement)))
    }
}
