import Coordination

/// How far back the change history of each API reaches.
enum HistoryMetrics {
    static func readings(in view: any OrderedReader) throws -> [ServiceMetric] {
        let now: Int64 = WallClock.unixMilliseconds
        return try JournalReader(view).reaches(of: StorageUsage.accounts(of: Ledger.families)).flatMap {
            (reach: JournalReader.Reach) in
            [("changes", reach.changes), ("values", reach.values)].compactMap {
                (kind: String, coverage: JournalReader.Coverage?) -> ServiceMetric? in
                guard let coverage else { return nil }
                return ServiceMetric(
                    name: "history_reach_seconds",
                    labels: [("api", StorageUsage.apiName(of: reach.space)), ("kind", kind)],
                    value: .gauge(Double(coverage.seconds(atUnixMilliseconds: now))))
            }
        }
    }
}
