import Automata
import Coordination
import Paxos

/// What follows from the reports that a comparison has collected so far.
///
/// A digest wins if a majority of the voters report it independently. Two members are independent if neither store is
/// a copy of the other and they have no source in common.
struct ComparisonVerdict: Sendable {
    /// The digest of an independent majority, or of all members. If all agree, no better store exists, and without
    /// that rule a cluster that grew from one member would never have independent witnesses.
    private(set) var confirmed: StoreDigest?
    /// The independent voters that form the majority; empty if there is none.
    private(set) var witnesses: [ProcessID] = []
    private(set) var alarms: [Alarm] = []
    let isUnanimous: Bool
    let hasMismatch: Bool

    init(_ all: [ComparisonReport], in configuration: Configuration) {
        let reports: [ComparisonReport] = all.filter { configuration.isMember($0.member) }
        let votes: [ComparisonReport] = reports.filter { configuration.isVoter($0.member) }
        let voterCount: Int = configuration.voters.count
        hasMismatch = Self.differ(reports)
        isUnanimous = !hasMismatch && reports.count == voterCount + configuration.learners.count
        if isUnanimous { confirmed = reports.first?.digest }
        for vote in votes {
            let independent: [ProcessID] = Self.independent(votes.filter { $0.digest == vote.digest })
            guard independent.count > voterCount / 2 else { continue }
            (confirmed, witnesses) = (vote.digest, independent)
            alarms = reports.filter { $0.digest != vote.digest }.map {
                Alarm(member: $0.member.rawValue, kind: .divergent)
            }
            return
        }
        guard votes.count == voterCount, Self.differ(votes) else { return }
        alarms = [Alarm(member: 0, kind: .corrupt)]
    }

    private static func differ(_ reports: [ComparisonReport]) -> Bool {
        reports.contains { $0.digest != reports[0].digest }
    }

    /// Picks members that are pairwise independent. A store with unknown sources counts only on its own.
    private static func independent(_ reports: [ComparisonReport]) -> [ProcessID] {
        var picked: [ProcessID] = []
        var origins: [UInt64] = []
        for report in reports.sorted(by: { ($0.sources?.count ?? 0) < ($1.sources?.count ?? 0) }) {
            guard let sources = report.sources else { continue }
            let lineage: [UInt64] = sources + [report.member.rawValue]
            guard !lineage.contains(where: origins.contains) else { continue }
            picked.append(report.member)
            origins += lineage
        }
        return picked.isEmpty ? reports.prefix(1).map(\.member) : picked
    }
}
