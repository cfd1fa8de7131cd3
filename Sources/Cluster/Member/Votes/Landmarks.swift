import Automata
import Paxos

/// Names the entry that is chosen in one slot. No two proposals have the same ID, so members can compare entries by it.
struct Landmark: Hashable, Sendable {
    let slot: Slot
    /// Nil for a no-op.
    let proposal: ProposalID?
}

extension Landmark {
    init(_ entry: Entry, at slot: Slot) {
        switch entry {
        case .noop: self.init(slot: slot, proposal: nil)
        case .payload(let id, _), .configuration(let id, _): self.init(slot: slot, proposal: id)
        }
    }
}

/// The few chosen entries that a member shows its peers, so that they notice if their logs have forked.
///
/// A fork begins with an election, and every leader begins with a no-op. The no-ops and the entries after them therefore
/// mark where a branch begins, and the latest entry marks where it ends. A peer on another branch has a different entry in
/// one of those slots. It finds that in its log or, if the log is trimmed there, in its own landmarks.
struct Landmarks: Hashable, Sendable {
    /// Enough for the last eight elections.
    static let limit: Int = 17

    /// Stands where the member has skipped entries, as for a checkpoint. No log has this slot.
    private static let gap = Landmark(slot: .zero, proposal: nil)

    /// In ascending order of slots, with every no-op between two gaps. The last is the latest chosen entry.
    private(set) var all: [Landmark]

    init(_ all: [Landmark] = []) { self.all = all }

    /// Takes chosen entries of consecutive slots. Those that a restart replays are passed over.
    mutating func note(_ entries: [Entry], from first: Slot) {
        if let last: Landmark = all.last, last.slot.next < first, !entries.isEmpty { push(Self.gap) }
        for offset: Int in entries.indices where offset == entries.count - 1 || isKept(offset, of: entries) {
            append(Landmark(entries[offset], at: first.advanced(by: offset)))
        }
    }

    /// Whether these landmarks alone prove that another entry is chosen in that slot.
    func contradict(_ other: Landmark) -> Bool {
        guard other != Self.gap, let next: Int = all.firstIndex(where: { $0.slot >= other.slot }) else {
            return false
        }
        if all[next].slot == other.slot { return all[next] != other }
        return other.proposal == nil && next > 0 && all[next - 1] != Self.gap
    }

    private func isKept(_ offset: Int, of entries: [Entry]) -> Bool {
        if case .noop = entries[offset] { return true }
        guard offset > 0 else { return all.last.map { $0.proposal == nil } ?? false }
        if case .noop = entries[offset - 1] { return true }
        return false
    }

    private mutating func append(_ landmark: Landmark) {
        if let last: Landmark = all.last {
            guard last.slot < landmark.slot else { return }
            let followsNoop: Bool = all.count > 1 && all[all.count - 2].proposal == nil
            if last.proposal != nil, !followsNoop { all.removeLast() }
        }
        push(landmark)
    }

    private mutating func push(_ landmark: Landmark) {
        all.append(landmark)
        if all.count > Self.limit { all.removeFirst() }
    }
}
