import Automata

/// Why a member makes no progress although heartbeats arrive.
package struct Stall: Hashable, Sendable {
    package enum Cause: Hashable, Sendable {
        /// The application does not read its events.
        case application
        /// Data that `sources` have does not arrive.
        case network
        /// The state does not arrive.
        case stateTransfer
        /// The decision on the next view does not arrive.
        case viewChange
        /// A write to the state directory does not finish.
        case disk
    }

    package let cause: Cause
    package var sources: [ProcessID] = []
    /// Identifies what the member waits for. Another position is progress.
    var position: [UInt64] = []
    package var duration = TimeSpan.zero
}

// Each member checks its own progress, because the others cannot tell a slow reader or a slow link from a dead
// one. This needs no message of its own.
//
//   stalled for `progressTimeout` by                  the member
//   data that only a minority has                     suspects that minority
//   its application or the state; its vote is needed  leaves in order, and rejoins
//   anything else                                     stops as if it had crashed, and rejoins
extension LastingMember {
    struct ProgressCheck: Hashable, Sendable {
        var receipts = ReceiptTable()
        var stall: Stall?
        var lastObserved = Instant.zero
        var suspectsNetwork = false
        /// Whether the member has asked to leave because of a stall.
        var isResigning = false
        /// After it has left: when another member last asked for the outcome of the view.
        var lastNeeded: Instant?
    }

    /// Shorter stalls are part of normal operation.
    private static let noticeableStall = TimeSpan.seconds(1)
    /// A host does not see how fast a proposal leaves, so the check assumes a link of 100 kB/s.
    private static let timePerProposalByte = TimeSpan(nanoseconds: 10_000)

    package var stall: Stall? { check.stall.flatMap { $0.duration >= Self.noticeableStall ? $0 : nil } }

    /// Whether the current view has had a long stall that a network path of this member may have caused.
    package var suspectsNetwork: Bool { check.suspectsNetwork }

    /// How long another member has not received a multicast that it lacks.
    package func stallTime(of other: ProcessID) -> TimeSpan {
        let time = check.receipts.stall(of: other)
        return time >= Self.noticeableStall ? time : .zero
    }

    mutating func onObserved(_ observation: HostObservation, at now: Instant, _ outputs: inout [Output]) {
        // Time during which this process did not run is no evidence of a stall.
        let elapsed = min(now.since(check.lastObserved), HostObservation.interval * 2)
        check.lastObserved = now
        guard member != nil else { return }
        member?.member.observe(observation)
        if let last = check.lastNeeded {
            if now.since(last) >= .seconds(2) { stopAsExcluded(&outputs) }
            return
        }
        let isRunning = hasQuorum && member?.member.member.isChanging == false
        if isRunning { check.receipts.advance(by: elapsed) }
        guard var stall = findStall(observation, at: now) else {
            check.stall = nil
            if isRunning, member?.member.hasOverdueMember(at: now) == false {
                check.suspectsNetwork = peers.contains {
                    stallTime(of: $0.process) * 2 >= monitoring.progressTimeout
                }
            }
            return
        }
        if let last = check.stall, last.cause == stall.cause, last.position == stall.position {
            // A silent member is left to the failure detector, which may need this member's vote.
            stall.duration =
                last.duration + (member?.member.hasOverdueMember(at: now) == true ? .zero : elapsed)
        }
        check.stall = stall
        let allowance = Self.timePerProposalByte * UInt64(check.receipts.proposalBytes * peers.count)
        if stall.duration >= monitoring.progressTimeout + allowance { resolve(stall, at: now, &outputs) }
    }

    mutating func onHeartbeat(
        in number: UInt64, from sender: ProcessID, at now: Instant, _ outputs: inout [Output]
    ) {
        guard check.lastNeeded == nil else {
            check.lastNeeded = now
            return
        }
        guard let view, number > view.number, !view.contains(sender) else { return }
        // This member still waits for the view that admitted the sender, and so sends it no heartbeats. The sender
        // would report a broken link, and be excluded as the newer of the two. Members of every release take an
        // invitation as a sign of life and otherwise ignore it.
        outputs.append(.send(.member(.group(.invited(view.number))), to: sender))
    }

    private func findStall(_ observation: HostObservation, at now: Instant) -> Stall? {
        func waiting(_ cause: Stall.Cause, for sources: [ProcessID], at position: [UInt64] = []) -> Stall? {
            let isArriving = observation.receivingFrom.contains { sources.isEmpty || sources.contains($0) }
            return isArriving ? nil : Stall(cause: cause, sources: sources, position: position)
        }
        if check.receipts.isOutdated { return waiting(.viewChange, for: []) }
        guard let member, hasQuorum else { return nil }
        if member.member.member.isChanging {
            return member.member.member.awaitedReports.flatMap {
                waiting($0.isEmpty ? .viewChange : .network, for: $0)
            }
        }
        if let (giver, bytes) = member.incomingState {
            return waiting(.stateTransfer, for: [giver], at: [UInt64(bytes)])
        }
        if let log { return findStall(of: log, observation) }
        guard check.receipts.isBehind(process) else { return nil }
        if member.holdsBack { return member.hasAskedAll ? Stall(cause: .stateTransfer) : nil }
        if observation.isQueueFull {
            let isBusyWithState = !promises.isEmpty || now < transfer.loadingDeadline
            return observation.hasRead || isBusyWithState ? nil : Stall(cause: .application)
        }
        return check.receipts.oldestGap(of: process).flatMap {
            waiting(.network, for: $0.holders, at: $0.position)
        }
    }

    /// The log runs with a majority, but its next view waits for every member.
    private func findStall(of log: DurableLog, _ observation: HostObservation) -> Stall? {
        if observation.isQueueFull, !observation.hasRead { return Stall(cause: .application) }
        let stuck: [ProcessID] = logChannels.stuckPeers
        if !stuck.isEmpty { return Stall(cause: .network, sources: stuck) }
        return log.isWriting ? Stall(cause: .disk, position: [log.finishedWrites]) : nil
    }

    private mutating func resolve(_ stall: Stall, at now: Instant, _ outputs: inout [Output]) {
        (check.stall, check.suspectsNetwork) = (nil, stall.cause != .application)
        let quorums = view?.configuration
        if stall.cause == .network, quorums?.isPhase1Quorum(stall.sources) == false {
            member?.member.distrust(stall.sources, until: now + monitoring.progressTimeout)
            return outputs.append(.report(.timedOut(stall, isLeaving: false)))
        }
        outputs.append(.report(.timedOut(stall, isLeaving: true)))
        let healthy = peers.map(\.process).filter { check.receipts.stall(of: $0) == .zero }
        guard stall.cause == .application || stall.cause == .stateTransfer,
            quorums?.isPhase1Quorum(healthy) == false
        else { return stopAsExcluded(&outputs) }
        check.isResigning = true
        requests.append(.leave)
    }

    private mutating func stopAsExcluded(_ outputs: inout [Output]) {
        member = nil
        outputs.append(.report(.stopped(.excluded)))
    }
}
