import Automata

/// The holder of one of the group's votes. Their number is fixed when the group is created.
package struct Voter: Hashable, Sendable {
    /// Zero if the vote is vacant.
    let disk: UInt64
    /// The epoch in which the disk was given the vote, or zero for a creator.
    let since: UInt64
    let name: String
}

/// A member's place among the seeds, which the host finds out.
package struct SeedRole: Hashable, Sendable {
    package var name: String
    /// Only a seed can be a voter.
    package var isSeed: Bool
    package var seedCount: UInt64

    package init(name: String, isSeed: Bool, seedCount: UInt64) {
        (self.name, self.isSeed, self.seedCount) = (name, isSeed, seedCount)
    }
}

/// What a member has on its disk at the start of a view.
package struct LogSummary: Hashable, Sendable {
    let disk: UInt64
    let role: SeedRole
    let promise: EpochPromise
    let last: LogPosition
    /// The operator has declared that the absent voters are gone for good.
    let isForced: Bool

    /// Whether this member's log can stand for that vote. A disk that has taken over a vote counts only once it
    /// has an entry of that epoch, and so everything that its predecessor may have acknowledged.
    fileprivate func counts(as voter: Voter, at slot: Int) -> Bool {
        guard voter.disk == disk else { return false }
        return voter.since == 0 || promise.voters.dropFirst(slot).first == voter && last.epoch >= voter.since
    }
}

/// Why the members of a view cannot start an epoch.
package struct MissingQuorum: Error, Hashable, Sendable {
    /// Whether no member has been in a group. Creation needs all seeds.
    package let isCreation: Bool
    /// How many more seeds or voters are needed.
    package let needed: UInt64
    /// For a creation, the seeds that are present. Otherwise, the voters that are not.
    package let names: [String]
}

/// Why a member of the view cannot take part in the log.
package enum Rejection: Hashable, Sendable {
    /// Its directory belongs to another group of the same name, or is a copy of another member's.
    case otherDirectory
    /// The group's only voter would create a second group if it lost its disk, and the others could not prevent that.
    case singleVoter
    /// It could create a second group with fewer members than this one has voters.
    case tooFewSeeds(voters: Int)

    init?(of role: SeedRole, _ disk: UInt64, by promise: EpochPromise) {
        if promise.voters.count == 1, promise.voters[0].disk != disk {
            self = .singleVoter
        } else if role.isSeed, role.seedCount < promise.voters.count {
            self = .tooFewSeeds(voters: promise.voters.count)
        } else {
            return nil
        }
    }
}

/// How the members of a view continue the log.
package struct EpochPlan: Hashable, Sendable {
    typealias Candidate = (process: ProcessID, summary: LogSummary)

    /// A forced recovery skips so many epochs, and so outranks every log that it has left out.
    static let epochsPerGeneration: UInt64 = 1 << 32

    let promise: EpochPromise
    let leader: ProcessID
    /// Without those that have a `Rejection`.
    let members: [ProcessID]
}

extension EpochPlan {
    static func make(_ all: [Candidate], flaw: DurableLog.Flaw?) -> Result<EpochPlan, MissingQuorum> {
        var candidates: [Candidate] = []
        for one in all where !candidates.contains(where: { $0.summary.disk == one.summary.disk }) {
            candidates.append(one)
        }
        let groups: [UInt64] = candidates.sorted { $0.summary.last > $1.summary.last }
            .map(\.summary.promise.group).filter { $0 != 0 }
        var firstFailure: Result<EpochPlan, MissingQuorum>?
        for (place, group) in groups.enumerated() where !groups[..<place].contains(group) {
            let members: [Candidate] = candidates.filter { [0, group].contains($0.summary.promise.group) }
            let result: Result<EpochPlan, MissingQuorum> = resume(group, members, flaw)
            if case .success = result { return result }
            firstFailure = firstFailure ?? result
        }
        return firstFailure ?? create(candidates, flaw)
    }

    /// A majority of empty disks does not show that there is no group: one of them may have been a voter's.
    private static func create(_ members: [Candidate], _ flaw: DurableLog.Flaw?) -> Result<
        EpochPlan, MissingQuorum
    > {
        let listed: [LogSummary] = members.map(\.summary).filter(\.role.isSeed)
        let size = Int(
            clamping: (listed.isEmpty ? members.map(\.summary) : listed).map(\.role.seedCount).max() ?? 1)
        let seeds: [LogSummary] = listed.filter { $0.role.seedCount == size }
        let isForced: Bool = members.contains(where: \.summary.isForced) || flaw == .createsWithMajority
        guard seeds.count >= max(1, isForced ? size / 2 + 1 : size) else {
            let needed = UInt64(max(1, size - seeds.count))
            return .failure(MissingQuorum(isCreation: true, needed: needed, names: seeds.map(\.role.name)))
        }
        let voters: [Voter] =
            seeds.map { Voter(disk: $0.disk, since: 0, name: $0.role.name) }
            + Array(repeating: Voter(disk: 0, since: 0, name: ""), count: max(0, size - seeds.count))
        let promise = EpochPromise(
            epoch: 1, group: seeds.reduce(0) { $0 &+ $1.disk } << 1 | 1, voters: voters)
        return .success(EpochPlan(promise, among: members))
    }

    private init(_ promise: EpochPromise, among candidates: [Candidate]) {
        let members: [Candidate] = candidates.filter {
            Rejection(of: $0.summary.role, $0.summary.disk, by: promise) == nil
        }
        let leader: Candidate = members.reduce(members[0]) { $1.summary.last > $0.summary.last ? $1 : $0 }
        self.init(promise: promise, leader: leader.process, members: members.map(\.process))
    }

    private static func resume(_ group: UInt64, _ members: [Candidate], _ flaw: DurableLog.Flaw?) -> Result<
        EpochPlan, MissingQuorum
    > {
        var voters: [Voter] = latestVoters(members.map(\.summary))
        let summaries: [LogSummary] = members.map(\.summary).filter {
            Rejection(of: $0.role, $0.disk, by: EpochPromise(voters: voters)) == nil
        }
        let absent: [Int] = voters.indices.filter { slot in
            !summaries.contains {
                $0.counts(as: voters[slot], at: slot)
                    || flaw == .countsByName && $0.role.name == voters[slot].name
            }
        }
        let holders: [UInt64] = voters.indices.filter { !absent.contains($0) }.map { voters[$0].disk }
        var spares: [LogSummary] = summaries.filter { $0.role.isSeed && !holders.contains($0.disk) }
        let needed: Int = voters.count / 2 + 1 - holders.count
        let isForced: Bool = needed > 0 && spares.count >= needed && summaries.contains(where: \.isForced)
        guard needed <= 0 || isForced else {
            let names: [String] = absent.map { voters[$0].name }.filter { !$0.isEmpty }
            return .failure(MissingQuorum(isCreation: false, needed: UInt64(needed), names: names))
        }
        let epoch: UInt64 =
            (members.map(\.summary.promise.epoch).max() ?? 0) + (isForced ? epochsPerGeneration : 1)
        // A seed takes the vote of its predecessor with the same name before any other.
        var open: [Int] = absent
        for needsSameName in [true, false] {
            open.removeAll { slot in
                guard
                    let place = spares.firstIndex(where: {
                        !needsSameName || $0.role.name == voters[slot].name
                    })
                else { return false }
                let spare: LogSummary = spares.remove(at: place)
                voters[slot] = Voter(disk: spare.disk, since: epoch, name: spare.role.name)
                return true
            }
        }
        // A member that is present must not come to count for an open vote by catching up.
        for slot in open where isForced || summaries.contains(where: { $0.disk == voters[slot].disk }) {
            voters[slot] = Voter(disk: 0, since: epoch, name: voters[slot].name)
        }
        return .success(EpochPlan(EpochPromise(epoch: epoch, group: group, voters: voters), among: members))
    }

    /// For each vote, the latest assignment that any member knows.
    private static func latestVoters(_ summaries: [LogSummary]) -> [Voter] {
        summaries.map(\.promise.voters).reduce([]) { known, other in
            guard known.count == other.count else { return known.isEmpty ? other : known }
            return zip(known, other).map { ($0.since, $0.disk) < ($1.since, $1.disk) ? $1 : $0 }
        }
    }
}
