import Automata
import Paxos

/// Checks the verdicts of hash comparisons against the real origin and the real digest of each store.
///
/// `WitnessJudge` runs with every seed, but knows only the sender of the latest checkpoint. This checker needs the
/// `StoreOrigins` of a run with a `DivergencePlan`.
struct LineageChecker {
    /// A digest that a member has taken.
    struct Sample: Hashable {
        let slot: Slot
        let digest: UInt64
        /// Nil for a store that was built from the log.
        let copy: StoreOrigins.CopyID?
    }

    private struct Evidence {
        let member: ProcessID
        let digest: UInt64
        /// The member, and those whose errors its store may have inherited.
        let origins: [ProcessID]
    }

    private let origins: StoreOrigins
    private var evidence: [Slot: [Evidence]] = [:]
    private var latest: [ProcessID: Sample] = [:]
    private var confirmed: Set<StoreOrigins.CopyID> = []
    /// The members that have ever taken a wrong digest.
    private var diverged: [ProcessID] = []
    private var lastWrongSlot: Slot?

    init(_ origins: StoreOrigins) { self.origins = origins }

    /// Whether the latest comparison may still lead to an alarm.
    var isMismatchPending: Bool { lastWrongSlot != nil && lastWrongSlot == evidence.keys.max() }

    mutating func onHashed(_ process: ProcessID, _ sample: Sample, isWrong: Bool) {
        var sources: [ProcessID] = [process]
        var next: StoreOrigins.CopyID? = sample.copy
        while let id: StoreOrigins.CopyID = next, !confirmed.contains(id) {
            sources.append(origins[id].sender)
            next = origins[id].parent
        }
        evidence[sample.slot, default: []].append(
            Evidence(member: process, digest: sample.digest, origins: sources))
        latest[process] = sample
        guard isWrong else { return }
        if !diverged.contains(process) { diverged.append(process) }
        lastWrongSlot = max(lastWrongSlot ?? .zero, sample.slot)
    }

    /// The member takes these voters for independent witnesses.
    func onCounted(_ process: ProcessID, _ witnesses: [ProcessID], at slot: Slot) throws(Violation) {
        let found: [Evidence] = evidence[slot, default: []]
        guard !Self.hasIndependent(witnesses.count, among: witnesses[...], in: found) else { return }
        throw Violation(
            .invariant, "\(process) counts \(witnesses) as witnesses at \(slot), but they share a source")
    }

    /// The member no longer regards its store as a copy.
    mutating func onConfirmed(_ process: ProcessID, in configuration: Configuration) throws(Violation) {
        guard let own: Sample = latest[process] else {
            throw Violation(.invariant, "\(process) confirms a store that it has not hashed")
        }
        let equal: [Evidence] = evidence[own.slot, default: []].filter { $0.digest == own.digest }
        let isUnanimous: Bool = (configuration.voters + configuration.learners).allSatisfy { member in
            equal.contains { $0.member == member }
        }
        let majority: Int = configuration.voters.count / 2 + 1
        guard isUnanimous || Self.hasIndependent(majority, among: configuration.voters[...], in: equal) else {
            throw Violation(
                .invariant,
                "\(process) confirms its store at \(own.slot), but \(equal.map(\.member)) are no independent majority"
            )
        }
        if let copy: StoreOrigins.CopyID = own.copy { confirmed.insert(copy) }
    }

    func hasDiverged(_ process: ProcessID) -> Bool { diverged.contains(process) }

    /// Whether `count` of the members have pairwise disjoint origins. A member may have hashed a slot with several stores.
    private static func hasIndependent(
        _ count: Int, among members: ArraySlice<ProcessID>, in evidence: [Evidence],
        excluding taken: [ProcessID] = []
    ) -> Bool {
        guard count > 0 else { return true }
        guard let first: ProcessID = members.first else { return false }
        for one: Evidence in evidence
        where one.member == first && !one.origins.contains(where: taken.contains) {
            if hasIndependent(
                count - 1, among: members.dropFirst(), in: evidence, excluding: taken + one.origins)
            {
                return true
            }
        }
        return hasIndependent(count, among: members.dropFirst(), in: evidence, excluding: taken)
    }
}
