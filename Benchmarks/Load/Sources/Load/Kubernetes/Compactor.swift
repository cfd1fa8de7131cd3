/// Compacts as the API server does. In each round, a transaction on `compact_rev_key` claims the round, and then the
/// history is compacted up to the revision of the previous round. The first round has nothing to compact.
final class Compactor: RequestSource {
    private static let key = Array("compact_rev_key".utf8)

    private let connection: GRPCConnection
    private let interval: Nanoseconds
    private let measurements: Measurements
    private var schedule = Schedule()
    private var previousRevision = 0
    private var isBusy = false

    init(connection: GRPCConnection, interval: Nanoseconds, measurements: Measurements) {
        self.connection = connection
        self.interval = interval
        self.measurements = measurements
    }

    var isFinished: Bool { schedule.isFinished && !isBusy }

    func start(_ times: Range<Nanoseconds>) { schedule = Schedule(times, every: interval) }

    func sendDueRequests(now: Nanoseconds) {
        guard !isBusy, let due = schedule.due(at: now) else { return }
        isBusy = true
        connection.call(EtcdAPI.txn) {
            $0.ifVersion(of: Self.key, is: schedule.taken)
            $0.thenPut(Self.key, Array(String(previousRevision).utf8))
            $0.elseGet(Self.key)
        } onMessage: { [self] response in
            guard try EtcdAPI.hasSucceeded(txn: response) else {
                throw Failure("the transaction on compact_rev_key did not succeed")
            }
            if previousRevision == 0 { isBusy = false } else { compact(to: previousRevision, due: due) }
            previousRevision = try EtcdAPI.revision(of: response)
        }
        schedule.advance()
    }

    private func compact(to revision: Int, due: Nanoseconds) {
        connection.call(EtcdAPI.compact) {
            $0.integer(1, revision)
        } onMessage: { [self] _ in
            measurements.record(.compaction, due: due)
            isBusy = false
        }
    }
}
