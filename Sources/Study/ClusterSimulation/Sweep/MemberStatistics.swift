import Automata
import Simulation

/// Something that runs count beside the faults of the table and the points, under the title that is printed.
public enum RunCount: String, Hashable, Sendable, CaseIterable {
    case events
    case requests
    case answered
    case failed = "failed or refused"
    case watchEvents = "events told to watches"
    case failedSyncs = "failed syncs of a log"
    case tornSectors = "torn sectors"
    case forgottenSectors = "sectors forgotten by a cache"
    case lostNames = "lost changes of names"
    case flippedBits = "bits flipped in logs"
    case misdirectedWrites = "writes misdirected in logs"
    case tornWrites = "writes torn in logs"
}

/// How much has happened in one run of members or in many.
public struct MemberStatistics: Hashable, Sendable {
    public var runs = 0
    public var virtualMilliseconds: UInt64 = 0
    public var points: [MemberPoint: Int] = [:]
    private var counts: [RunCount: Int] = [:]
    private var faults: [MemberFault: Int] = [:]

    public init() {}

    public internal(set) subscript(count: RunCount) -> Int {
        get { counts[count, default: 0] }
        set { counts[count] = newValue }
    }

    /// How often the fault has struck; nil when its row counts nothing.
    public func strikes(of fault: MemberFault) -> Int? {
        fault.count == nil ? nil : faults[fault, default: 0]
    }

    /// Every counter under its title, in the order in which they are shown.
    public var counters: [(title: String, total: Int)] {
        RunCount.allCases.map { ($0.rawValue, self[$0]) }
            + MemberFault.all.compactMap { fault in fault.count.map { ($0.title, faults[fault, default: 0]) }
            }
    }

    mutating func note(_ counts: SimulatedCluster<MemberHost>.Counts, _ now: Instant) {
        runs = 1
        virtualMilliseconds = now.nanoseconds / 1_000_000
        self[.events] = counts.events
        for fault in MemberFault.all { faults[fault] = fault.count.map { counts[keyPath: $0.path] } }
    }

    mutating func note(_ files: SimulatedFiles.Counts) {
        self[.failedSyncs] += files.failedSyncs
        self[.tornSectors] += files.tornSectors
        self[.forgottenSectors] += files.forgottenSectors
        self[.lostNames] += files.lostNames
    }

    mutating func note(_ point: MemberPoint) { points[point, default: 0] += 1 }

    mutating func note(_ damage: LogDamage.Kind) {
        switch damage {
        case .flippedBit: self[.flippedBits] += 1
        case .misdirectedWrite: self[.misdirectedWrites] += 1
        case .tornWrite: self[.tornWrites] += 1
        }
    }

    public static func += (a: inout MemberStatistics, b: MemberStatistics) {
        a.runs += b.runs
        a.virtualMilliseconds += b.virtualMilliseconds
        a.counts.merge(b.counts, uniquingKeysWith: +)
        a.faults.merge(b.faults, uniquingKeysWith: +)
        a.points.merge(b.points, uniquingKeysWith: +)
    }

    /// The kinds of faults, and the points, by which no run has come.
    public var missed: [String] {
        counters.filter { $0.total == 0 }.map(\.title)
            + MemberPoint.allCases.filter { points[$0] == nil }.map(\.rawValue)
    }

    public var table: String {
        let tenthsOfHours = virtualMilliseconds / 360_000
        var lines = ["runs \(runs), virtual time \(tenthsOfHours / 10).\(tenthsOfHours % 10) h"]
        for (title, total) in counters { lines.append("  \(title): \(total)") }
        lines.append("points hit:")
        for point in MemberPoint.allCases {
            let total = points[point, default: 0]
            lines.append("  \(point.rawValue): \(total == 0 ? "never" : "\(total)")")
        }
        return lines.joined(separator: "\n")
    }
}
