/// Connects the parts of the workload, and runs its phases: populate, watch, apply the load, and verify.
final class KubernetesWorkload {
    /// Events are only created, so their slots do no more than limit how many are in flight.
    private static let eventSlots = 4_096
    private static let overloadCheckInterval = Nanoseconds.milliseconds(1_000)

    let measurements = Measurements()
    /// The CPU time that this process had used when the measurement began.
    private(set) var cpuSecondsAtStart: Double?
    private let options: KubernetesOptions
    private let report: (String) -> Void
    private let network = ConnectionSet(host: "127.0.0.1")
    private let patience: Nanoseconds
    private var writers: [ObjectWriter] = []
    private var watchers: [Watcher] = []
    private var sources: [any RequestSource] = []

    init(_ options: KubernetesOptions, report: @escaping (String) -> Void) {
        self.options = options
        self.report = report
        patience = .milliseconds(options.patienceMilliseconds)
    }

    /// Throws `Overload` or `GRPCError` if the server does not keep up, and `Failure` for a wrong response.
    func run() throws {
        let control = try network.connect(port: options.ports[0])
        try connect(control: control)
        try wait(for: "the HTTP/2 settings") { network.isReady }
        for writer in writers { try populate(writer) }
        try startWatchers(control: control)
        try applyLoad()
        for watcher in watchers { try watcher.verifyCompleteness() }
    }

    /// The API server has a connection to every member for each resource.
    private func connect(control: GRPCConnection) throws {
        let shapes: [(Resource.Kind, slots: Int, rate: Int)] = [
            (.leases, options.nodes, options.leaseRate), (.pods, options.pods, options.podRate),
            (.events, Self.eventSlots, options.eventRate),
        ]
        writers = try shapes.map { kind, slots, rate in
            ObjectWriter(
                Resource(kind), slotCount: slots, rate: rate,
                connections: try options.ports.map(network.connect),
                eventLease: kind == .events ? EventLease(connection: control) : nil,
                measurements: measurements)
        }
        let lister = Lister(
            connections: try options.ports.map(network.connect), nodes: options.nodes,
            interval: .milliseconds(options.listMilliseconds), measurements: measurements)
        let compactor = Compactor(
            connection: control, interval: .milliseconds(options.compactionMilliseconds),
            measurements: measurements)
        sources = writers + [lister, compactor]
    }

    private func populate(_ writer: ObjectWriter) throws {
        while !writer.isPopulated {
            let revision = writer.lastRevision
            try wait(for: "the creation of the \(writer.resource.kind)") {
                writer.populate()
                return writer.isPopulated || writer.lastRevision > revision
            }
        }
    }

    private func startWatchers(control: GRPCConnection) throws {
        let revision = writers.map(\.lastRevision).max() ?? 0
        for (offset, writer) in writers.enumerated() {
            let added = (0..<options.watchers).map { number in
                let connection = writer.connections[(offset + number) % writer.connections.count]
                return Watcher(of: writer, after: revision, on: connection, measurements: measurements)
            }
            watchers += added
            guard writer.resource.kind != .events else { continue }
            sources.append(
                ConsistentReader(
                    writer: writer, watcher: added[0], connection: control,
                    interval: .milliseconds(options.consistentReadMilliseconds), measurements: measurements))
        }
        try wait(for: "the creation of the watchers") { watchers.allSatisfy(\.isCreated) }
    }

    private func applyLoad() throws {
        _ = measurements.takeRecentJSON()
        let start = Nanoseconds.now
        measurements.start = start + .milliseconds(options.warmUpMilliseconds)
        let end = measurements.start + .milliseconds(options.durationMilliseconds)
        for source in sources { source.start(start..<end) }
        var nextSend = start
        var nextCheck = start + Self.overloadCheckInterval
        var nextReport = start + .milliseconds(options.reportMilliseconds)
        while true {
            let now = Nanoseconds.now
            if cpuSecondsAtStart == nil, now >= measurements.start {
                cpuSecondsAtStart = Load.processorSeconds()
                report(#"{"type": "start"}"#)
            }
            if now >= end, sources.allSatisfy(\.isFinished), watchers.allSatisfy(\.isCaughtUp) { return }
            if now >= nextSend {
                for source in sources { source.sendDueRequests(now: now) }
                nextSend = now + .milliseconds(options.sendMilliseconds)
            }
            if now >= nextCheck {
                try checkForOverload(now: now, end: end)
                nextCheck = now + Self.overloadCheckInterval
            }
            if now >= nextReport {
                let seconds = Double(now - measurements.start) / 1e9
                report(
                    #"{"type": "progress", "seconds": \#(seconds), "rows": \#(measurements.takeRecentJSON())}"#
                )
                nextReport += .milliseconds(options.reportMilliseconds)
            }
            try network.poll(timeoutMilliseconds: (nextSend - now + .milliseconds(1) - 1) / .milliseconds(1))
        }
    }

    private func checkForOverload(now: Nanoseconds, end: Nanoseconds) throws {
        let limit = "more than \(options.patienceMilliseconds) ms"
        if let writer = writers.first(where: { $0.delay(at: now) > patience }) {
            throw Overload(reason: "a change of the \(writer.resource.kind) waited \(limit)")
        }
        if watchers.contains(where: { $0.delay > patience }) {
            throw Overload(reason: "a watcher fell behind by \(limit)")
        }
        if now > end + patience {
            let late = watchers.allSatisfy(\.isCaughtUp) ? "a request" : "a watcher"
            throw Overload(reason: "\(late) was unfinished \(limit) after the end")
        }
    }

    /// The setup is not measured, so it may take longer than `--patience-ms`.
    private func wait(for subject: String, until isDone: () -> Bool) throws {
        let deadline = .now + max(patience, .milliseconds(60_000))
        while !isDone() {
            guard .now < deadline else { throw Failure("timed out waiting for \(subject)") }
            try network.poll(timeoutMilliseconds: 100)
        }
    }
}
