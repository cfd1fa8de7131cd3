import Automata
import Coordination
import Simulation

/// Something that runs count beside the faults of the table and the points, under the title that is printed.
package enum RunCount: String, Hashable, Sendable, CaseIterable {
    case events
    case requests
    case answered
    case failed = "failed or refused"
    case chosen = "chosen entries"
    case proposals
    case acknowledged
    case refused
    case unknown = "outcome unknown"
    case readsAnswered = "reads answered"
    case readsRefused = "reads refused"
    case elections
    case handovers = "leader transfers"
    case reconfigurations
    case retirements = "removed processes that retired"
    case checkpoints = "checkpoints installed"
    case trims = "log trims"
    case refusedStarts = "starts refused for what is lost"
    case trialStarts = "trial starts on damaged copies of a disk"
    case shelters = "quorums spared amid faults"
    case pressed = "leaders kept while links were full"
    case unsent = "messages without room or connection"
    case tornLogs = "torn or damaged logs"
    case failedSyncs = "failed syncs of a log"
    case waitsForIntactCopy = "runs that end waiting for an intact copy"
    case tornSectors = "torn sectors"
    case forgottenSectors = "sectors forgotten by a cache"
    case lostNames = "lost changes of names"
    case flippedBits = "bits flipped in logs"
    case misdirectedWrites = "writes misdirected in logs"
    case tornWrites = "writes torn in logs"
    case lostWrites = "writes lost in logs"
    case flippedStoreBits = "bits flipped in stores"
    case misdirectedStoreWrites = "writes misdirected in stores"
    case lostStoreWrites = "writes lost in stores"
}

/// How much has happened in one run of members or in many.
package struct MemberStatistics: Hashable, Sendable {
    package var runs = 0
    package var virtualMilliseconds: UInt64 = 0
    package var points: [MemberPoint: Int] = [:]
    package var protocolPoints: [ProtocolPoint: Int] = [:]
    /// The longest time that a spared quorum took to get on, in tenths of an election timeout.
    package var longestShelterTenths = 0
    private var counts: [RunCount: Int] = [:]
    private var faults: [MemberFault: Int] = [:]

    package init() {}

    package internal(set) subscript(count: RunCount) -> Int {
        get { counts[count, default: 0] }
        set { counts[count] = newValue }
    }

    /// How often the fault has struck; nil when its row counts nothing.
    package func strikes(of fault: MemberFault) -> Int? {
        fault.count == nil ? nil : faults[fault, default: 0]
    }

    /// Every counter under its title, in the order in which they are shown.
    package var counters: [(title: String, total: Int)] {
        RunCount.allCases.map { ($0.rawValue, self[$0]) }
            + MemberFault.all.compactMap { fault in fault.count.map { ($0.title, faults[fault, default: 0]) }
            }
    }

    mutating func note(_ counts: SimulatedCluster<MemberHost>.Counts, _ now: Instant) {
        runs = 1
        virtualMilliseconds = now.nanoseconds / 1_000_000
        (self[.events], self[.unsent], self[.tornLogs]) = (counts.events, counts.unsent, counts.damagedLogs)
        for fault in MemberFault.all { faults[fault] = fault.count.map { counts[keyPath: $0.path] } }
    }

    mutating func note(_ files: SimulatedFiles.Counts) {
        self[.failedSyncs] += files.failedSyncs
        self[.tornSectors] += files.tornSectors
        self[.forgottenSectors] += files.forgottenSectors
        self[.lostNames] += files.lostNames
    }

    mutating func note(_ point: MemberPoint) { points[point, default: 0] += 1 }

    mutating func note(_ point: ProtocolPoint) { protocolPoints[point, default: 0] += 1 }

    mutating func note(_ kind: MemberClients.Kind, _ result: Result<ServiceAnswer, ServiceError>) {
        if case .failure = result { self[.failed] += 1 } else { self[.answered] += 1 }
        switch (kind, result) {
        case (.read, .success): self[.readsAnswered] += 1
        case (.read, .failure): self[.readsRefused] += 1
        case (.handover, .success): self[.handovers] += 1
        case (_, .success(.outcome)): self[.acknowledged] += 1
        case (.write, .failure(let error)), (.filler, .failure(let error)),
            (.otherCommand, .failure(let error)):
            self[error.leavesOutcomeUnknown ? .unknown : .refused] += 1
        default: break
        }
    }

    mutating func note(_ damage: LogDamage.Kind) {
        switch damage {
        case .flippedBit: self[.flippedBits] += 1
        case .misdirectedWrite: self[.misdirectedWrites] += 1
        case .tornWrite: self[.tornWrites] += 1
        case .lostWrite, .lostFile: self[.lostWrites] += 1
        }
    }

    package static func += (a: inout MemberStatistics, b: MemberStatistics) {
        a.runs += b.runs
        a.virtualMilliseconds += b.virtualMilliseconds
        a.counts.merge(b.counts, uniquingKeysWith: +)
        a.faults.merge(b.faults, uniquingKeysWith: +)
        a.points.merge(b.points, uniquingKeysWith: +)
        a.protocolPoints.merge(b.protocolPoints, uniquingKeysWith: +)
        a.longestShelterTenths = max(a.longestShelterTenths, b.longestShelterTenths)
    }

    /// The points that runs of one kind look for. Runs that stress the protocol come by few of the members'.
    package func pointTotals(ofProtocolRuns: Bool) -> [(title: String, total: Int)] {
        let shared: [MemberPoint] = [.tornTail, .logFailed, .logFoundNoRoom]
        let ofMembers = MemberPoint.allCases.filter {
            !ofProtocolRuns || shared.contains($0) || points[$0] != nil
        }
        return ofMembers.map { ($0.rawValue, points[$0, default: 0]) }
            + (ofProtocolRuns ? ProtocolPoint.allCases : []).map {
                ($0.rawValue, protocolPoints[$0, default: 0])
            }
    }

    /// The counters and points that runs which stress clients and stores should have come by, and have not.
    package var missed: [String] {
        let ofProtocolRuns = [RunCount.shelters, .pressed].map(\.rawValue)
        return (counters + pointTotals(ofProtocolRuns: false))
            .filter { $0.total == 0 && !ofProtocolRuns.contains($0.title) }.map(\.title)
    }

    /// One counter a line, with its total and its mean for a run; then the points.
    package func table(ofProtocolRuns: Bool) -> String {
        func decimal(_ tenths: Int) -> String { "\(tenths / 10).\(tenths % 10)" }
        let hours = decimal(Int(virtualMilliseconds / 360_000))
        var lines = ["runs \(runs), virtual time \(virtualMilliseconds / 1_000) s (\(hours) h)"]
        for (title, total) in counters {
            lines.append("  \(title): \(total) (\(decimal(total * 10 / max(runs, 1))) a run)")
        }
        if ofProtocolRuns {
            lines.append(
                "  the slowest spared quorum took \(decimal(longestShelterTenths)) election timeouts")
        }
        lines.append("points hit:")
        for (title, total) in pointTotals(ofProtocolRuns: ofProtocolRuns) {
            lines.append("  \(title): \(total == 0 ? "never" : "\(total)")")
        }
        return lines.joined(separator: "\n")
    }
}
