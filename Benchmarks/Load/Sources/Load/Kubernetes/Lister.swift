import Glibc

/// Lists whole resources, one at a time, and verifies the order, the number and the values of the objects.
///
/// An API server that starts fills its watch cache with pages of 10,000 objects, or with `RangeStream`. Events have no
/// watch cache, so a client's pages of 500 and the periodic count reach the store.
final class Lister: RequestSource {
    private enum Style {
        case paged(limit: Int)
        case streamed
        case count
    }

    /// What one list has returned so far.
    private struct Progress {
        var due: Nanoseconds = 0
        var revision = 0
        var expectedCount: Int?
        var count = 0
        var lastKey: [UInt8] = []
        var newestModRevision = 0
    }

    private static let cachePageSize = 10_000
    private static let cycle: [(kind: Resource.Kind, style: Style)] = [
        (.leases, .paged(limit: cachePageSize)), (.pods, .streamed), (.events, .paged(limit: 500)),
        (.leases, .streamed), (.pods, .paged(limit: cachePageSize)), (.events, .count),
    ]

    private let connections: [GRPCConnection]
    private let nodes: Int
    private let interval: Nanoseconds
    private let measurements: Measurements
    private let resources = Lister.cycle.map { Resource($0.kind) }
    private var schedule = Schedule()
    private var list = Progress()
    private var isBusy = false

    init(connections: [GRPCConnection], nodes: Int, interval: Nanoseconds, measurements: Measurements) {
        self.connections = connections
        self.nodes = nodes
        self.interval = interval
        self.measurements = measurements
    }

    var isFinished: Bool { schedule.isFinished }

    private var resource: Resource { resources[schedule.taken % Self.cycle.count] }
    /// The offset makes every kind of list visit every member.
    private var connection: GRPCConnection {
        connections[(schedule.taken + schedule.taken / Self.cycle.count) % connections.count]
    }

    func start(_ times: Range<Nanoseconds>) {
        let first = min(times.lowerBound + interval / 2, times.upperBound)
        schedule = Schedule(first..<times.upperBound, every: interval)
    }

    func sendDueRequests(now: Nanoseconds) {
        guard !isBusy, let due = schedule.due(at: now) else { return }
        isBusy = true
        list = Progress(due: due)
        switch Self.cycle[schedule.taken % Self.cycle.count].style {
        case .paged(let limit): requestPage(limit: limit)
        case .streamed: requestStream()
        case .count: requestCount()
        }
    }

    private func requestPage(limit: Int) {
        connection.call(EtcdAPI.range) {
            $0.bytes(1, list.lastKey.isEmpty ? resource.prefix : list.lastKey + [0])
            $0.bytes(2, resource.prefixEnd)
            $0.integer(3, limit)
            if list.revision != 0 { $0.integer(4, list.revision) }
        } onMessage: { [self] response in
            if try onRange(response) { requestPage(limit: limit) } else { try finish(.pagedList) }
        } onEnd: { error in
            guard let error else { return }
            if error.isCompacted {
                throw Overload(reason: "a paged list took longer than the compaction interval")
            }
            throw error
        }
    }

    private func requestStream() {
        connection.call(EtcdAPI.rangeStream) {
            $0.bytes(1, resource.prefix)
            $0.bytes(2, resource.prefixEnd)
        } onMessage: { [self] response in
            _ = try onRange(ProtobufReader.field(1, of: response).content)
        } onEnd: { [self] error in
            guard let error else { return try finish(.streamedList) }
            guard error.isUnimplemented else { throw error }
            requestPage(limit: Self.cachePageSize)
        }
    }

    private func requestCount() {
        connection.call(EtcdAPI.range) {
            $0.bytes(1, resource.prefix)
            $0.bytes(2, resource.prefixEnd)
            $0.integer(9, 1)  // count_only
        } onMessage: { [self] response in
            _ = try onRange(response)
            list.expectedCount = 0
            try finish(.count)
        }
    }

    /// Returns whether another page follows. The first page has the total count, and so has the end of a stream.
    private func onRange(_ response: UnsafeRawBufferPointer) throws(Failure) -> Bool {
        var reader = ProtobufReader(bytes: response)
        var hasMore = false
        while let field = try reader.next() {
            switch field.number {
            case 1 where list.revision == 0: list.revision = try EtcdAPI.revision(of: response)
            case 2: try onObject(KeyValue(field.content))
            case 3: hasMore = field.value == 1
            case 4 where list.expectedCount == nil: list.expectedCount = field.value
            default: break
            }
        }
        return hasMore
    }

    private func onObject(_ object: KeyValue) throws(Failure) {
        try resource.verify(value: object.value, of: resource.number(of: object.key))
        // All keys of a resource have the same length.
        guard list.lastKey.isEmpty || memcmp(list.lastKey, object.key.baseAddress!, object.key.count) < 0
        else {
            throw Failure("a list of the \(resource.kind) is not in the order of the keys")
        }
        list.lastKey.removeAll(keepingCapacity: true)
        list.lastKey.append(contentsOf: object.key)
        list.newestModRevision = max(list.newestModRevision, object.modRevision)
        list.count += 1
    }

    private func finish(_ row: Measurements.Row) throws(Failure) {
        let expected = resource.kind == .leases ? nodes : list.expectedCount ?? 0
        guard list.count == expected, list.newestModRevision <= list.revision else {
            throw Failure(
                "a list of \(expected) \(resource.kind) at revision \(list.revision) returned \(list.count), "
                    + "with mod revisions up to \(list.newestModRevision)")
        }
        measurements.record(row, due: list.due)
        schedule.advance()
        isBusy = false
    }
}
