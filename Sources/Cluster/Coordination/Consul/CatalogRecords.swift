import Automata

/// What stands under a key.
public struct CatalogKey: Hashable, Sendable {
    public var value: [UInt8]
    /// The client's own.
    public var flags: UInt64 = 0
    /// Who holds it.
    public var session: UniqueID?
    /// How often it was acquired. It never falls, so that who has held it can be told from who holds it.
    public var lockIndex: UInt64 = 0
    public var created: Int64 = 0
    public var modified: Int64 = 0

    init(value: [UInt8]) { self.value = value }

    /// Leaves `value` empty unless `withValue` is true.
    init(tableValue: UnsafeRawBufferPointer, withValue: Bool = true) throws {
        self = try StoreError.reading("a key of the catalog") {
            var reader = CommandDecoder(tableValue)
            var record = CatalogKey(value: [])
            record.created = try reader.signedNumber()
            record.modified = try reader.signedNumber()
            record.lockIndex = try reader.number()
            record.flags = try reader.number()
            if try reader.flags(below: 2) == 1 {
                record.session = UniqueID(high: try reader.bigEndian(), low: try reader.bigEndian())
            }
            if withValue { record.value = [UInt8](reader.rest()) }
            return record
        }
    }

    var tableValue: [UInt8] {
        var encoder = CommandEncoder(capacity: 48 + value.count)
        encoder.write(created)
        encoder.write(modified)
        encoder.write(lockIndex)
        encoder.write(flags)
        encoder.write(session == nil ? UInt8(0) : 1)
        if let session { encoder.writeRest(session.tableKey) }
        encoder.writeRest(value)
        return encoder.bytes
    }

    /// Whether a client would see another thing than its index.
    func says(theSameAs other: CatalogKey) -> Bool {
        value == other.value && flags == other.flags && session == other.session
            && lockIndex == other.lockIndex
    }
}

/// What is remembered of a key that was deleted.
struct GoneKey: Hashable {
    var deleted: Int64
    var lockIndex: UInt64

    init(deleted: Int64, lockIndex: UInt64) { (self.deleted, self.lockIndex) = (deleted, lockIndex) }

    init(tableValue: UnsafeRawBufferPointer) throws {
        self = try StoreError.reading("a deleted key of the catalog") {
            var reader = CommandDecoder(tableValue)
            let gone = GoneKey(deleted: try reader.signedNumber(), lockIndex: try reader.number())
            try reader.end()
            return gone
        }
    }

    var tableValue: [UInt8] {
        var encoder = CommandEncoder(capacity: 16)
        encoder.write(deleted)
        encoder.write(lockIndex)
        return encoder.bytes
    }
}

/// For how long nobody may acquire a key whose last holder went without letting go.
struct KeyDelay: Hashable {
    /// By the cluster's clock; 0 while the delay has not begun.
    var end: UInt64 = 0
    /// In milliseconds.
    var length: UInt64
    /// The revision at which the holder went.
    var begun: Int64

    init(length: UInt64, begun: Int64) { (self.length, self.begun) = (length, begun) }

    init(tableValue: UnsafeRawBufferPointer) throws {
        self = try StoreError.reading("the delay of a key") {
            var reader = CommandDecoder(tableValue)
            let end = try reader.number()
            var delay = KeyDelay(length: try reader.number(), begun: try reader.signedNumber())
            delay.end = end
            try reader.end()
            return delay
        }
    }

    var tableValue: [UInt8] {
        var encoder = CommandEncoder(capacity: 16)
        encoder.write(end)
        encoder.write(length)
        encoder.write(begun)
        return encoder.bytes
    }
}

/// A client's promise to be there. With its end the keys that it holds are free, or go.
public struct CatalogSession: Hashable, Sendable {
    public enum Behavior: UInt8, Sendable { case release, delete }

    public struct ServiceCheck: Hashable, Sendable {
        public var id: String
        public var namespace: String
        public init(id: String, namespace: String) { (self.id, self.namespace) = (id, namespace) }
    }

    public var name = ""
    public var node: String
    public var behavior = Behavior.release
    /// How long nobody may acquire what it held, once it is over without having let go; milliseconds of it count.
    public var lockDelay: TimeSpan = .seconds(15)
    /// As the client has written it; empty where the session lasts until somebody ends it.
    public var ttl = ""
    /// Half the time for which a renewal keeps it, in milliseconds of the cluster's clock; 0 without a TTL.
    public var span: UInt64 = 0
    public var nodeChecks: [String] = []
    /// Nil where none were asked for.
    public var serviceChecks: [ServiceCheck]?
    public internal(set) var created: Int64 = 0
    /// When it ends unless it is renewed, by the cluster's clock.
    var deadline: UInt64 = 0

    public init(node: String) { self.node = node }

    /// The longest delay that is kept.
    static let longestDelay: UInt64 = 60_000

    var delayMilliseconds: UInt64 { min(lockDelay.nanoseconds / 1_000_000, Self.longestDelay) }

    init(tableValue: UnsafeRawBufferPointer) throws {
        self = try StoreError.reading("a session of the catalog") {
            var reader = CommandDecoder(tableValue)
            let session = try reader.catalogSession()
            try reader.end()
            return session
        }
    }

    var tableValue: [UInt8] {
        var encoder = CommandEncoder(capacity: 96)
        encoder.write(self)
        return encoder.bytes
    }
}

extension CommandEncoder {
    mutating func write(_ session: CatalogSession) {
        write(session.name)
        write(session.node)
        write(session.behavior.rawValue)
        write(session.lockDelay.nanoseconds)
        write(session.ttl)
        write(session.span)
        write(session.nodeChecks) { $0.write($1) }
        write(session.serviceChecks == nil ? UInt8(0) : 1)
        write(session.serviceChecks ?? []) {
            $0.write($1.id)
            $0.write($1.namespace)
        }
        write(session.created)
        write(session.deadline)
    }
}

extension CommandDecoder {
    mutating func catalogSession() throws -> CatalogSession {
        var session = CatalogSession(node: "")
        session.name = try text()
        session.node = try text()
        guard let behavior = CatalogSession.Behavior(rawValue: try byte()) else {
            throw CommandDecodingError.malformed
        }
        session.behavior = behavior
        session.lockDelay = TimeSpan(nanoseconds: try number())
        session.ttl = try text()
        session.span = try number()
        session.nodeChecks = try elements { try $0.text() }
        let hasChecks = try flags(below: 2) == 1
        let checks = try elements {
            CatalogSession.ServiceCheck(id: try $0.text(), namespace: try $0.text())
        }
        session.serviceChecks = hasChecks ? checks : nil
        session.created = try signedNumber()
        session.deadline = try number()
        return session
    }
}

extension CatalogSession {
    /// The `span` with which a renewal counts for twice the TTL in real time, as clients of Consul expect. It makes up for
    /// the cluster's clock, from which the deadline is counted and which may be one step behind.
    package static func span(forTTLMilliseconds ttl: UInt64) -> UInt64 {
        ttl + CatalogClock.mostAtOnce.nanoseconds / 2_000_000
    }
}
