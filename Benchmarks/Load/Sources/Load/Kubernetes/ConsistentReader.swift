/// Serves a consistent list from the watch cache as the API server does: it reads the current revision, and requests
/// progress notifications until the watcher has reached that revision.
final class ConsistentReader: RequestSource {
    private enum State {
        case idle
        case readingRevision
        case waiting(revision: Int, due: Nanoseconds, nextRequest: Nanoseconds)
    }

    private static let progressInterval = Nanoseconds.milliseconds(100)

    private let writer: ObjectWriter
    private let watcher: Watcher
    private let connection: GRPCConnection
    private let interval: Nanoseconds
    private let measurements: Measurements
    private var schedule = Schedule()
    private var state = State.idle

    init(
        writer: ObjectWriter, watcher: Watcher, connection: GRPCConnection, interval: Nanoseconds,
        measurements: Measurements
    ) {
        self.writer = writer
        self.watcher = watcher
        self.connection = connection
        self.interval = interval
        self.measurements = measurements
    }

    var isFinished: Bool { if case .idle = state { schedule.isFinished } else { false } }

    func start(_ times: Range<Nanoseconds>) { schedule = Schedule(times, every: interval) }

    func sendDueRequests(now: Nanoseconds) {
        switch state {
        case .idle: if let due = schedule.due(at: now) { readRevision(due: due) }
        case .readingRevision: break
        case .waiting(let revision, let due, let nextRequest):
            if watcher.revision >= revision {
                measurements.record(.consistentRead, due: due)
                state = .idle
            } else if now >= nextRequest {
                watcher.requestProgress()
                state = .waiting(revision: revision, due: due, nextRequest: now + Self.progressInterval)
            }
        }
    }

    private func readRevision(due: Nanoseconds) {
        schedule.advance()
        state = .readingRevision
        let acknowledged = writer.lastRevision
        connection.call(EtcdAPI.range) {
            $0.bytes(1, writer.resource.prefix)
            $0.integer(3, 1)  // limit
        } onMessage: { [self] response in
            let revision = try EtcdAPI.revision(of: response)
            guard revision >= acknowledged else {
                throw Failure(
                    "a linearizable read returned revision \(revision) after a write at \(acknowledged)")
            }
            state = .waiting(revision: revision, due: due, nextRequest: 0)
        }
    }
}
