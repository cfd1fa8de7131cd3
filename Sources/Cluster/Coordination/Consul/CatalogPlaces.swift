import Automata

/// A machine, or whatever else services run on.
public struct CatalogNode: Hashable, Sendable {
    public var name: String
    public var id = ""
    public var address: String
    public var taggedAddresses: [CatalogPair]?
    public var meta: [CatalogPair]?
    public internal(set) var created: Int64 = 0
    public internal(set) var modified: Int64 = 0

    public init(name: String, address: String) { (self.name, self.address) = (name, address) }
}

/// A name with its value, of several in the order of their names.
public struct CatalogPair: Hashable, Sendable {
    public var name: String
    public var value: String

    public init(_ name: String, _ value: String) { (self.name, self.value) = (name, value) }
}

/// Something that a node offers.
public struct CatalogService: Hashable, Sendable {
    public struct Address: Hashable, Sendable {
        public var name: String
        public var address: String
        public var port: Int64

        public init(name: String, address: String, port: Int64) {
            (self.name, self.address, self.port) = (name, address, port)
        }
    }

    /// Unique on its node.
    public var id: String
    public var name: String
    public var tags: [String]?
    public var address = ""
    public var taggedAddresses: [Address]?
    public var meta: [CatalogPair]?
    public var port: Int64 = 0
    /// How much of the clients it is to have, while it is well and with a warning.
    public var weights: (passing: Int64, warning: Int64) = (1, 1)
    public var enablesTagOverride = false
    /// What it is to proxies, in JSON; empty where its client has said nothing of that.
    public var mesh = ""
    public internal(set) var created: Int64 = 0
    public internal(set) var modified: Int64 = 0

    public init(id: String, name: String) { (self.id, self.name) = (id, name) }

    public static func == (a: CatalogService, b: CatalogService) -> Bool {
        a.tableValue == b.tableValue
    }

    public func hash(into hasher: inout Hasher) { hasher.combine(tableValue) }
}

/// What is known of how well a node or one of its services is.
public struct CatalogCheck: Hashable, Sendable {
    public static let passing = "passing"
    public static let warning = "warning"
    public static let critical = "critical"

    /// Unique on its node.
    public var id: String
    public var name = ""
    public var status = Self.critical
    public var notes = ""
    public var output = ""
    /// Empty where it is about the node.
    public var serviceID = ""
    public var type = ""
    /// As clients have written them.
    public var (interval, timeout) = ("", "")
    /// In JSON, as its client has written it.
    public var definition = ""
    /// How its node finds it out, in JSON; empty where somebody else says it.
    public var probe = ""
    /// After how many milliseconds of being critical its node takes the service away; 0 for never.
    public var endsServiceAfter: UInt64 = 0
    /// In milliseconds; 0 where nobody has to say again that all is well.
    public var span: UInt64 = 0
    /// When it becomes critical, by the cluster's clock; 0 where it does not.
    var deadline: UInt64 = 0
    public internal(set) var created: Int64 = 0
    public internal(set) var modified: Int64 = 0

    public init(id: String) { self.id = id }

    /// As agents tell it, who know of no indexes.
    public mutating func forgetIndexes() { (created, modified) = (0, 0) }
}

/// A node with what it offers, as a client registers them together.
public struct CatalogRegistration: Hashable, Sendable {
    public var node: CatalogNode
    /// Where the node is there already, it stays as it is.
    public var keepsNode = false
    public var service: CatalogService?
    public var checks: [CatalogCheck] = []

    public init(_ node: CatalogNode) { self.node = node }
}

extension CommandEncoder {
    private mutating func write<Value>(
        _ values: [Value]?, _ each: (inout CommandEncoder, Value) -> Void
    ) {
        write(values == nil ? UInt8(0) : 1)
        if let values { write(values, each) }
    }

    mutating func write(_ pairs: [CatalogPair]?) {
        write(pairs) {
            $0.write($1.name)
            $0.write($1.value)
        }
    }

    mutating func write(_ node: CatalogNode) {
        for text in [node.name, node.id, node.address] { write(text) }
        write(node.taggedAddresses)
        write(node.meta)
        write(node.created)
        write(node.modified)
    }

    mutating func write(_ service: CatalogService) {
        for text in [service.id, service.name, service.address] { write(text) }
        write(service.tags) { $0.write($1) }
        write(service.taggedAddresses) {
            $0.write($1.name)
            $0.write($1.address)
            $0.write($1.port)
        }
        write(service.meta)
        for number in [service.port, service.weights.passing, service.weights.warning] { write(number) }
        write((service.enablesTagOverride ? UInt8(1) : 0) | (service.mesh.isEmpty ? 0 : 2))
        if !service.mesh.isEmpty { write(service.mesh) }
        write(service.created)
        write(service.modified)
    }

    mutating func write(_ check: CatalogCheck) {
        for text in [
            check.id, check.name, check.status, check.notes, check.output, check.serviceID, check.type,
            check.interval, check.timeout, check.definition, check.probe,
        ] { write(text) }
        write(check.endsServiceAfter)
        write(check.span)
        write(check.deadline)
        write(check.created)
        write(check.modified)
    }
}

extension CommandDecoder {
    private mutating func optional<Value>(
        _ each: (inout CommandDecoder) throws -> Value
    ) throws -> [Value]? {
        try flags(below: 2) == 1 ? try elements { try each(&$0) } : nil
    }

    private mutating func pairs() throws -> [CatalogPair]? {
        try optional { CatalogPair(try $0.text(), try $0.text()) }
    }

    mutating func catalogNode() throws -> CatalogNode {
        let (name, id) = (try text(), try text())
        var node = CatalogNode(name: name, address: try text())
        node.id = id
        node.taggedAddresses = try pairs()
        node.meta = try pairs()
        node.created = try signedNumber()
        node.modified = try signedNumber()
        return node
    }

    mutating func catalogService() throws -> CatalogService {
        var service = CatalogService(id: try text(), name: try text())
        service.address = try text()
        service.tags = try optional { try $0.text() }
        service.taggedAddresses = try optional {
            CatalogService.Address(name: try $0.text(), address: try $0.text(), port: try $0.signedNumber())
        }
        service.meta = try pairs()
        service.port = try signedNumber()
        service.weights = (try signedNumber(), try signedNumber())
        let marks = try flags(below: 4)
        service.enablesTagOverride = marks & 1 != 0
        if marks & 2 != 0 { service.mesh = try text() }
        service.created = try signedNumber()
        service.modified = try signedNumber()
        return service
    }

    mutating func catalogCheck() throws -> CatalogCheck {
        var check = CatalogCheck(id: try text())
        check.name = try text()
        check.status = try text()
        check.notes = try text()
        check.output = try text()
        check.serviceID = try text()
        check.type = try text()
        check.interval = try text()
        check.timeout = try text()
        check.definition = try text()
        check.probe = try text()
        check.endsServiceAfter = try number()
        check.span = try number()
        check.deadline = try number()
        check.created = try signedNumber()
        check.modified = try signedNumber()
        return check
    }
}

extension CatalogNode {
    init(tableValue: UnsafeRawBufferPointer) throws {
        self = try StoreError.reading("a node of the catalog") {
            var reader = CommandDecoder(tableValue)
            return try reader.catalogNode()
        }
    }

    var tableValue: [UInt8] {
        var encoder = CommandEncoder(capacity: 96)
        encoder.write(self)
        return encoder.bytes
    }
}

extension CatalogService {
    init(tableValue: UnsafeRawBufferPointer) throws {
        self = try StoreError.reading("a service of the catalog") {
            var reader = CommandDecoder(tableValue)
            return try reader.catalogService()
        }
    }

    var tableValue: [UInt8] {
        var encoder = CommandEncoder(capacity: 128)
        encoder.write(self)
        return encoder.bytes
    }
}

extension CatalogCheck {
    init(tableValue: UnsafeRawBufferPointer) throws {
        self = try StoreError.reading("a check of the catalog") {
            var reader = CommandDecoder(tableValue)
            return try reader.catalogCheck()
        }
    }

    var tableValue: [UInt8] {
        var encoder = CommandEncoder(capacity: 128)
        encoder.write(self)
        return encoder.bytes
    }
}
