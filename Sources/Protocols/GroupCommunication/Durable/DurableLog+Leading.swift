import Automata

/// The leader's record of a member, itself included.
struct LogFollower: Hashable, Sendable {
    struct Unaccepted: Hashable, Sendable {
        let last: UInt64
        let bytes: Int
    }

    let process: ProcessID
    let disk: UInt64
    /// The index of the next entry to send. Zero if the member needs the snapshot.
    var next: UInt64
    var accepted: UInt64 = 0
    var toldCommitted: UInt64 = 0
    var unaccepted = FIFO<Unaccepted>()
    var unacceptedBytes: Int = 0
    /// The part of the encoded snapshot that is still to be sent.
    var snapshotRest: Payload?
    var partsInFlight: Int = 0
}

extension DurableLog {
    private static let partsWindow: Int = 8

    /// May come before the plan, which names this member as the leader.
    mutating func onPromised(_ ends: [LogPosition], applied: UInt64, disk: UInt64, by member: ProcessID) {
        let match: UInt64? = stored.snapshot == nil ? nil : stored.match(withEpochEnds: ends)
        let next: UInt64 = match.flatMap { $0 >= applied ? $0 + 1 : nil } ?? 0
        round?.followers.append(LogFollower(process: member, disk: disk, next: next))
    }

    mutating func onPartReceived(by member: ProcessID) {
        guard let place = round?.followers.firstIndex(where: { $0.process == member }) else { return }
        round?.followers[place].partsInFlight -= 1
    }

    mutating func onAccepted(_ index: UInt64, by member: ProcessID) {
        guard let place = round?.followers.firstIndex(where: { $0.process == member }) else { return }
        round?.followers[place].accept(min(index, stored.last.index))
        guard let voters = round?.plan?.promise.voters, let viewIndex = round?.viewIndex else { return }
        let votes: [UInt64] = voters.map { voter in
            round?.followers.first { $0.disk == voter.disk }?.accepted ?? 0
        }
        let chosen: UInt64 = votes.sorted(by: >)[flaw == .commitsWithMinority ? 0 : votes.count / 2]
        // An entry of an earlier epoch can still be replaced while only a majority has it.
        if chosen >= viewIndex { round?.committed = chosen }
    }

    mutating func appendToLog(_ content: LogEntry.Content) {
        record(.entry(LogEntry(epoch: stored.promise.epoch, content: content), index: stored.last.index + 1))
    }

    mutating func lead(_ outputs: inout [Output]) {
        guard let plan = round?.plan, plan.leader == process, round?.followers.count == plan.members.count
        else { return }
        if round?.viewIndex == nil {
            // The group's first state is that of the leader's application.
            guard stored.snapshot != nil else {
                return askForState(at: LogPosition(epoch: plan.promise.epoch, index: 1), &outputs)
            }
            appendToLog(.view(plan.members))
            round?.viewIndex = stored.last.index
            round?.isFollowing = true
        }
        guard var current = round.take() else { return }
        for place in current.followers.indices where current.followers[place].process != process {
            sendSnapshot(to: &current.followers[place], &outputs)
            sendEntries(to: &current.followers[place], &outputs)
            guard current.followers[place].toldCommitted < current.committed else { continue }
            current.followers[place].toldCommitted = current.committed
            outputs.append(.send(.committed(current.committed), to: current.followers[place].process))
        }
        round = current
    }

    private func sendSnapshot(to follower: inout LogFollower, _ outputs: inout [Output]) {
        if follower.snapshotRest == nil, follower.next <= stored.start.index, let snapshot = stored.snapshot {
            var form = ByteForm()
            snapshot.append(to: &form)
            (follower.snapshotRest, follower.next) = (Payload(form.bytes), snapshot.position.index + 1)
        }
        while let rest = follower.snapshotRest, follower.partsInFlight < Self.partsWindow {
            let size: Int = min(rest.count, limits.messageBytes)
            outputs.append(.send(.part(rest[0..<size], isLast: size == rest.count), to: follower.process))
            follower.snapshotRest = size == rest.count ? nil : rest[size..<rest.count]
            follower.partsInFlight += 1
        }
    }

    private func sendEntries(to follower: inout LogFollower, _ outputs: inout [Output]) {
        let last: UInt64 = stored.last.index
        while follower.snapshotRest == nil, follower.next > stored.start.index, follower.next <= last,
            follower.unaccepted.count < limits.window.messages, follower.unacceptedBytes < limits.window.bytes
        {
            let first: UInt64 = follower.next
            var entries: [LogEntry] = []
            var bytes: Int = 0
            while follower.next <= last, bytes < limits.messageBytes {
                entries.append(stored[follower.next])
                bytes += stored[follower.next].bytes
                follower.next += 1
            }
            follower.unaccepted.append(LogFollower.Unaccepted(last: follower.next - 1, bytes: bytes))
            follower.unacceptedBytes += bytes
            outputs.append(.send(.append(entries, first: first), to: follower.process))
        }
    }
}

extension LogFollower {
    fileprivate mutating func accept(_ index: UInt64) {
        accepted = max(accepted, index)
        while let oldest = unaccepted.first, oldest.last <= index {
            _ = unaccepted.popFirst()
            unacceptedBytes -= oldest.bytes
        }
    }
}
