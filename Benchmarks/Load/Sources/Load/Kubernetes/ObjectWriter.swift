/// The number of changes and a checksum of their objects and revisions, independent of their order.
struct ChangeSummary: Equatable {
    private(set) var count = 0
    private(set) var lastRevision = 0
    private var checksum: UInt64 = 0

    mutating func add(object: Int, revision: Int) {
        var hash = SplitMix64(state: UInt64(truncatingIfNeeded: object &* 1_000_000_007 &+ revision))
        checksum &+= hash.next()
        lastRevision = max(lastRevision, revision)
        count += 1
    }
}

/// Changes the objects of one resource with the transactions of the API server's storage layer.
///
/// The changes go round a fixed number of slots. A slot holds one object at a time and has at most one change in flight,
/// so every comparison must succeed. The slot of an object is its number modulo the number of slots.
final class ObjectWriter: RequestSource {
    private enum Change { case create, update, delete }

    private struct Slot {
        var object: Int
        /// The mod revision of the object, or 0 if it does not exist.
        var revision = 0
        /// When the change in flight was due.
        var due: Nanoseconds?
    }

    /// A pod is created, bound to a node, reported as running, marked for deletion twice, and deleted.
    private static let podLifecycle: [Change] = [.create, .update, .update, .update, .update, .delete]
    private static let maxInFlightWhilePopulating = 256

    let resource: Resource
    let connections: [GRPCConnection]
    /// The changes that the server has acknowledged since `start`.
    private(set) var acknowledged = ChangeSummary()
    private(set) var lastRevision = 0
    private(set) var inFlight = 0
    private let rate: Int
    private let eventLease: EventLease?
    private let measurements: Measurements
    private let row: Measurements.Row
    private var slots: [Slot]
    private var schedule = Schedule()
    private var populatedSlots = 0
    private var connectionIndex = 0

    init(
        _ resource: Resource, slotCount: Int, rate: Int, connections: [GRPCConnection],
        eventLease: EventLease?,
        measurements: Measurements
    ) {
        self.resource = resource
        self.rate = rate
        self.connections = connections
        self.eventLease = eventLease
        self.measurements = measurements
        slots = (0..<slotCount).map { Slot(object: $0) }
        row =
            switch resource.kind {
            case .leases: .leaseUpdate
            case .pods: .podChange
            case .events: .eventCreation
            }
    }

    var revisions: [Int] { slots.map(\.revision) }
    var isPopulated: Bool { populatedSlots == slots.count && inFlight == 0 }
    var isFinished: Bool { schedule.isFinished && inFlight == 0 }

    /// How long the oldest change without a response has been due.
    func delay(at now: Nanoseconds) -> Nanoseconds {
        now - slots.reduce(schedule.due(at: now) ?? now) { min($0, $1.due ?? now) }
    }

    /// Creates more of the objects that exist before the first scheduled change.
    func populate() {
        let connection = nextConnection()
        while populatedSlots < slots.count, inFlight < Self.maxInFlightWhilePopulating, connection.canCall {
            if change(number: populatedSlots) != .create {
                send(.create, slot: populatedSlots, due: .now, lease: 0, on: connection, isScheduled: false)
            }
            populatedSlots += 1
        }
    }

    func start(_ times: Range<Nanoseconds>) { schedule = Schedule(times, perSecond: rate) }

    /// All changes that are due go to one member, so that they take one write to a socket.
    func sendDueRequests(now: Nanoseconds) {
        guard schedule.due(at: now) != nil else { return }
        let connection = nextConnection()
        while let due = schedule.due(at: now), connection.canCall {
            let slot = schedule.taken % slots.count
            guard slots[slot].due == nil, let lease = eventLease == nil ? 0 : eventLease?.attach(now: now)
            else { return }
            send(
                change(number: schedule.taken), slot: slot, due: due, lease: lease, on: connection,
                isScheduled: true)
            measurements.record(.sendDelay, due: due)
            schedule.advance()
        }
    }

    private func nextConnection() -> GRPCConnection {
        connectionIndex = (connectionIndex + 1) % connections.count
        return connections[connectionIndex]
    }

    private func change(number: Int) -> Change {
        switch resource.kind {
        case .leases: .update
        // Neighboring slots are in different stages, so the mix is the same at all times.
        case .pods: Self.podLifecycle[(number / slots.count + number % slots.count) % Self.podLifecycle.count]
        case .events: .create
        }
    }

    private func send(
        _ change: Change, slot: Int, due: Nanoseconds, lease: Int, on connection: GRPCConnection,
        isScheduled: Bool
    ) {
        if change == .create, isScheduled { slots[slot] = Slot(object: slots[slot].object + slots.count) }
        slots[slot].due = due
        inFlight += 1
        let object = slots[slot].object
        let key = resource.key(of: object)
        connection.call(EtcdAPI.txn) { txn in
            txn.ifModRevision(of: key, is: slots[slot].revision)
            if change == .delete {
                txn.thenDelete(key)
            } else {
                txn.thenPut(key, resource.value(of: object, due: due), lease: lease)
            }
            if change != .create { txn.elseGet(key) }
        } onMessage: { [self] response in
            let revision = try onResponse(response, to: change, slot: slot)
            guard isScheduled else { return }
            acknowledged.add(object: object, revision: revision)
            measurements.record(row, due: due)
        }
    }

    private func onResponse(_ response: UnsafeRawBufferPointer, to change: Change, slot: Int) throws(Failure)
        -> Int
    {
        let revision = try EtcdAPI.revision(of: response)
        guard try EtcdAPI.hasSucceeded(txn: response), revision > slots[slot].revision else {
            throw Failure(
                "the transaction to \(change) object \(slots[slot].object) of the \(resource.kind) at mod revision "
                    + "\(slots[slot].revision) did not succeed; the workload needs an empty store of its own")
        }
        slots[slot].revision = change == .delete ? 0 : revision
        slots[slot].due = nil
        lastRevision = max(lastRevision, revision)
        inFlight -= 1
        return revision
    }
}
