import Automata
import Coordination
import TextForms

/// When this node's checks are to be run, and what of their results the catalog is to know.
struct CheckSchedule {
    /// How many results in a row change the status: successes to their own, and failures to warning and to critical.
    typealias Thresholds = (well: Int64, warning: Int64, critical: Int64)

    struct Entry {
        var check: CatalogCheck
        let interval: TimeSpan
        var next: Instant
        var isRunning = false
        /// When the catalog was told last.
        var told: Instant?
        var criticalSince: Instant?
        var needed: Thresholds = (0, 0, 0)
        /// Nil before the first result.
        var inARow: (isWell: Bool, count: Int64)?
    }

    /// Another output alone is told so seldom.
    private static let outputInterval = TimeSpan.seconds(300)

    private(set) var entries: [Entry] = []
    /// The position in `entries` for the bytes of a check's ID.
    private var positions: [[UInt8]: Int] = [:]

    /// Whether there is anything to schedule for a check.
    static func concerns(_ check: CatalogCheck) -> Bool { !check.probe.isEmpty || check.endsServiceAfter > 0 }

    /// - Parameter checks: those that this node has now.
    mutating func update(_ checks: [CatalogCheck], at now: Instant) {
        entries = checks.filter(Self.concerns).map { check in
            let known = positions[Array(check.id.utf8)].flatMap {
                entries[$0].check.probe == check.probe ? entries[$0] : nil
            }
            let interval = TimeSpan(
                nanoseconds: UInt64(max(1_000_000_000, GoDuration.nanoseconds(check.interval) ?? 0)))
            var entry = known ?? Entry(check: check, interval: interval, next: now)
            if known == nil { entry.needed = Self.needed(check.probe) }
            entry.check = check
            entry.criticalSince = check.status == CatalogCheck.critical ? entry.criticalSince ?? now : nil
            return entry
        }
        positions = Dictionary(entries.indices.map { (Array(entries[$0].check.id.utf8), $0) }) { first, _ in
            first
        }
    }

    private static func needed(_ probe: String) -> Thresholds {
        guard let value = try? JSONReader.value(in: Array(probe.utf8)) else { return (0, 0, 0) }
        func number(_ name: String) -> Int64 {
            if case .number(let text)? = value[name] { Int64(text) ?? 0 } else { 0 }
        }
        let (warning, critical): (Int64, Int64) = (
            number("FailuresBeforeWarning"), number("FailuresBeforeCritical")
        )
        return (number("SuccessBeforePassing"), warning > 0 ? min(warning, critical) : critical, critical)
    }

    /// Checks that are to be run now.
    mutating func takeDue(at now: Instant) -> [CatalogCheck] {
        var due: [CatalogCheck] = []
        for index in entries.indices
        where !entries[index].isRunning && entries[index].next <= now && !entries[index].check.probe.isEmpty {
            entries[index].isRunning = true
            entries[index].next = now + entries[index].interval
            due.append(entries[index].check)
        }
        return due
    }

    /// Services that were not well for so long that they are to go.
    func endedServices(at now: Instant) -> [String] {
        entries.filter { entry in
            guard let since = entry.criticalSince, entry.check.endsServiceAfter > 0 else { return false }
            return now.since(since) >= .milliseconds(min(entry.check.endsServiceAfter, 1 << 43))
        }.map(\.check.serviceID).filter { !$0.isEmpty }
    }

    /// Nothing was found out; it is tried again when it is due.
    mutating func onNoResult(of check: String) {
        if let index = positions[Array(check.utf8)] {
            entries[index].isRunning = false
        }
    }

    /// Returns what the catalog is to be told, if anything.
    mutating func onResult(_ result: Probe.Result, of check: String, at now: Instant) -> Probe.Result? {
        guard let index = positions[Array(check.utf8)] else { return nil }
        entries[index].isRunning = false
        let (isWell, needed): (Bool, Thresholds) = (
            result.status != CatalogCheck.critical, entries[index].needed
        )
        // As in Consul, the first result meets every threshold.
        let count: Int64 =
            entries[index].inARow.map { $0.isWell == isWell ? min($0.count, .max - 1) + 1 : 1 } ?? .max
        entries[index].inARow = (isWell, count)
        guard count >= (isWell ? needed.well : needed.warning) else { return nil }
        let known = entries[index].check
        // Failures must not improve a check that is critical already.
        let warns: Bool = !isWell && count < needed.critical && known.status != CatalogCheck.critical
        let status: String = warns ? CatalogCheck.warning : result.status
        let isDue = entries[index].told.map { now.since($0) >= Self.outputInterval } ?? true
        guard known.status != status || known.output != result.output && (isDue || known.output.isEmpty)
        else { return nil }
        entries[index].told = now
        return Probe.Result(status: status, output: result.output)
    }
}
