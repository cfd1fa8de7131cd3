import Automata

/// Something that a client wants others to hear of, once. The last few are remembered.
public struct CatalogEvent: Hashable, Sendable {
    /// Its halves differ by its index: so clients that know only the id can tell from where on they wait.
    public internal(set) var id: UniqueID
    public var name: String
    public var payload: [UInt8] = []
    /// Patterns for whom it is: a node's name, a service that it offers, and a tag of that.
    public var (nodeFilter, serviceFilter, tagFilter) = ("", "", "")
    /// How many there have been, this one included.
    public internal(set) var number: Int64 = 0
    public internal(set) var index: Int64 = 0

    static let mostKept = 256

    /// - Parameter chance: drawn at random.
    public init(name: String, chance: UInt64) {
        self.name = name
        id = UniqueID(high: chance, low: chance)
    }

    mutating func happen(as number: Int64, at revision: Int64) {
        (self.number, index) = (number, revision)
        id = UniqueID(high: id.high, low: id.high ^ UInt64(bitPattern: revision))
    }

    init(tableValue: UnsafeRawBufferPointer) throws {
        self = try StoreError.reading("an event of the catalog") {
            var reader = CommandDecoder(tableValue)
            return try reader.catalogEvent()
        }
    }

    var tableValue: [UInt8] {
        var encoder = CommandEncoder(capacity: 64 + payload.count)
        encoder.write(self)
        return encoder.bytes
    }
}

extension CommandEncoder {
    mutating func write(_ event: CatalogEvent) {
        write(event.id.high)
        write(event.name)
        write(event.payload)
        for text in [event.nodeFilter, event.serviceFilter, event.tagFilter] { write(text) }
        write(event.number)
        write(event.index)
    }
}

extension CommandDecoder {
    mutating func catalogEvent() throws -> CatalogEvent {
        let chance = try number()
        var event = CatalogEvent(name: try text(), chance: chance)
        event.payload = try string()
        event.nodeFilter = try text()
        event.serviceFilter = try text()
        event.tagFilter = try text()
        let number = try signedNumber()
        event.happen(as: number, at: try signedNumber())
        return event
    }
}

extension CatalogSpace {
    mutating func onEvent(_ fired: CatalogEvent, in turn: inout Turn) throws -> CatalogOutcome {
        var event = fired
        state.events += 1
        event.happen(as: state.events, at: turn.nextRevision)
        try CatalogTable.events.put(event.tableValue, for: Self.row(of: event.number), in: turn.transaction)
        try CatalogTable.events.remove(
            Self.row(of: event.number - Int64(CatalogEvent.mostKept)), in: turn.transaction)
        try record(.event, Array(event.name.utf8), isThere: true, in: &turn)
        try state.write(to: turn.transaction)
        return .event(event)
    }

    private static func row(of number: Int64) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.appendBigEndian(number)
        return bytes
    }
}

extension CatalogReader {
    /// The last ones, in their order.
    public func events() throws -> [CatalogEvent] {
        var found: [CatalogEvent] = []
        try CatalogTable.events.visit(in: reader) { _, value in
            found.append(try CatalogEvent(tableValue: value))
            return true
        }
        return found
    }
}
