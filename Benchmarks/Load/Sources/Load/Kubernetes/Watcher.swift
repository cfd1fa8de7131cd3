/// Watches a resource as the API server's watch cache does, and verifies every event.
///
/// Revisions must increase, also past a progress notification, and `prev_kv` must be the version that this watcher saw
/// last. At the end, the events must be exactly the changes that the writer had acknowledged.
final class Watcher {
    private(set) var isCreated = false
    /// The watcher has received everything up to this revision.
    private(set) var revision: Int
    private let writer: ObjectWriter
    private let resource: Resource
    private let connection: GRPCConnection
    private let measurements: Measurements
    private var stream: UInt32 = 0
    private var slotRevisions: [Int]
    private var received = ChangeSummary()
    /// The lag of the latest event.
    private var lag: Nanoseconds = 0

    /// The writer must have no change in flight.
    init(
        of writer: ObjectWriter, after revision: Int, on connection: GRPCConnection,
        measurements: Measurements
    ) {
        self.writer = writer
        self.revision = revision
        self.connection = connection
        self.measurements = measurements
        resource = writer.resource
        slotRevisions = writer.revisions
        stream = connection.open(EtcdAPI.watch) { [unowned self] in
            try onResponse($0)
        } onEnd: { error in
            throw error ?? Failure("the server ended a watch")
        }
        connection.send(on: stream) {
            $0.message(1) {
                $0.bytes(1, resource.prefix)
                $0.bytes(2, resource.prefixEnd)
                $0.integer(3, revision + 1)
                $0.integer(4, 1)  // progress_notify
                $0.integer(6, 1)  // prev_kv
            }
        }
    }

    var isCaughtUp: Bool { revision >= writer.acknowledged.lastRevision }
    var delay: Nanoseconds { isCaughtUp ? 0 : lag }

    func requestProgress() { connection.send(on: stream) { $0.message(3) { _ in } } }

    func verifyCompleteness() throws(Failure) {
        guard received == writer.acknowledged else {
            throw failure(
                "received \(received.count) events that differ from the \(writer.acknowledged.count) changes")
        }
    }

    private func onResponse(_ response: UnsafeRawBufferPointer) throws {
        var reader = ProtobufReader(bytes: response)
        var isProgress = true
        while let field = try reader.next() {
            switch field.number {
            case 3: isCreated = true
            case 4:
                // A server cancels a watcher that is so far behind that its next revision has been compacted.
                guard try ProtobufReader.field(5, of: response).value == 0 else {
                    throw Overload(reason: "a watcher of the \(resource.kind) fell behind a compaction")
                }
                let reason = String(
                    decoding: try ProtobufReader.field(6, of: response).content, as: UTF8.self)
                throw failure("was canceled: \(reason)")
            case 11: try onEvent(field.content)
            default: continue
            }
            isProgress = false
        }
        if isProgress { revision = max(revision, try EtcdAPI.revision(of: response)) }
    }

    private func onEvent(_ event: UnsafeRawBufferPointer) throws(Failure) {
        let isDeletion = try ProtobufReader.field(1, of: event).value == 1
        let current = try KeyValue(ProtobufReader.field(2, of: event).content)
        let previous = try KeyValue(ProtobufReader.field(3, of: event).content)
        let object = try resource.number(of: current.key)
        // After an hour, the expiry of a lease deletes many events in one revision.
        if isDeletion, resource.kind == .events { return }
        guard current.modRevision > revision else {
            throw failure("received revision \(current.modRevision) after revision \(revision)")
        }
        let slot = object % slotRevisions.count
        guard previous.modRevision == slotRevisions[slot] else {
            throw failure(
                "received revision \(current.modRevision) with prev_kv at revision \(previous.modRevision), "
                    + "but last saw that object at revision \(slotRevisions[slot])")
        }
        if previous.modRevision != 0 { try resource.verify(value: previous.value, of: object) }
        if !isDeletion {
            guard (current.lease != 0) == (resource.kind == .events) else {
                throw failure("received object \(object) with the wrong lease \(current.lease)")
            }
            let due = try resource.verify(value: current.value, of: object)
            measurements.record(.watcherLag, due: due)
            lag = .now - due
        }
        // The next event in this slot is the creation of another object, unless this one can still change.
        slotRevisions[slot] = isDeletion || resource.kind == .events ? 0 : current.modRevision
        revision = current.modRevision
        received.add(object: object, revision: revision)
    }

    private func failure(_ text: String) -> Failure { Failure("a watcher of the \(resource.kind) \(text)") }
}
