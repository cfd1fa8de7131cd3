import Automata

/// One thing to be done with a node, a service or a check, as a part of a transaction.
public struct PlaceOperation: Hashable, Sendable {
    public enum Verb: UInt8, Sendable {
        case get, set
        /// Only where it was changed last at the index of the operation.
        case setAtIndex
        case delete, deleteAtIndex
    }

    public enum Place: Hashable, Sendable {
        case node(CatalogNode)
        case service(CatalogService, on: String)
        case check(CatalogCheck, on: String)
    }

    public var verb: Verb
    public var place: Place
    public var index: UInt64

    public init(_ verb: Verb, _ place: Place, index: UInt64 = 0) {
        (self.verb, self.place, self.index) = (verb, place, index)
    }
}

public enum TransactionOperation: Hashable, Sendable {
    case key(KeyOperation)
    case place(PlaceOperation)

    public var changesNothing: Bool {
        switch self {
        case .key(let operation): operation.changesNothing
        case .place(let operation): operation.verb == .get
        }
    }
}

/// What an operation has found or left.
public enum TransactionResult: Hashable, Sendable {
    case key(KeyResult)
    case node(CatalogNode)
    case service(CatalogService)
    /// With the service that it is about; nil where it is about its node.
    case check(CatalogCheck, on: String, of: CatalogService?)
}

/// Why an operation of a transaction has failed.
public enum OperationRefusal: Error, Hashable, Sendable {
    case key(KeyRefusal)
    case absent
    case staleIndex
    /// The node of a service or check, or the service of a check, is not there.
    case noNode, noService
}

extension CommandEncoder {
    mutating func write(_ operation: PlaceOperation) {
        write(operation.verb.rawValue)
        write(operation.index)
        switch operation.place {
        case .node(let node):
            write(UInt8(0))
            write(node)
        case .service(let service, let node):
            write(UInt8(1))
            write(node)
            write(service)
        case .check(let check, let node):
            write(UInt8(2))
            write(node)
            write(check)
        }
    }
}

extension CommandDecoder {
    mutating func placeOperation() throws -> PlaceOperation {
        guard let verb = PlaceOperation.Verb(rawValue: try byte()) else {
            throw CommandDecodingError.malformed
        }
        let index = try number()
        let place: PlaceOperation.Place
        switch try flags(below: 3) {
        case 0: place = .node(try catalogNode())
        case 1:
            let node = try text()
            place = .service(try catalogService(), on: node)
        default:
            let node = try text()
            place = .check(try catalogCheck(), on: node)
        }
        return PlaceOperation(verb, place, index: index)
    }
}
