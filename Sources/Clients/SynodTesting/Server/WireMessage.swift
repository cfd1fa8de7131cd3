import Coordination
import ProtobufWire

/// A request of etcd's API, by the field numbers of `etcdserverpb.proto`.
struct WireMessage {
    private var fields: [ProtobufReader.Field] = []

    init(_ bytes: ArraySlice<UInt8>) throws(MalformedMessage) {
        var reader = ProtobufReader(bytes)
        while let field: ProtobufReader.Field = try reader.next() { fields.append(field) }
    }

    func number(_ field: Int) -> Int64 { fields.last { $0.number == field }?.signed ?? 0 }

    func bytes(_ field: Int) -> [UInt8] { fields.last { $0.number == field }?.bytes ?? [] }

    func messages(_ field: Int) throws -> [WireMessage] {
        try fields.filter { $0.number == field }.map { try WireMessage($0.contents) }
    }

    /// An empty end means the key alone, and a zero byte means no end.
    func range(key: Int, end: Int) -> KeyRange {
        let end: [UInt8] = bytes(end)
        return KeyRange(key: bytes(key), end: end.isEmpty ? nil : end == [0] ? [] : end)
    }
}

// These read only the fields that `EtcdClient` sends.
extension RangeQuery {
    init(_ request: WireMessage) {
        self.init(range: request.range(key: 1, end: 2))
        (limit, revision, maxCreateRevision) = (
            max(0, request.number(3)), request.number(4), request.number(13)
        )
        (keysOnly, countOnly) = (request.number(8) != 0, request.number(9) != 0)
        if request.number(5) != 0 {
            (order, target) = (request.number(5) == 1 ? .ascending : .descending, .createRevision)
        }
    }
}

extension PutOperation {
    init(_ request: WireMessage) {
        self.init(key: request.bytes(1), value: request.bytes(2))
        (lease, previousKeyValue) = (request.number(3), request.number(4) != 0)
    }
}

extension DeleteOperation {
    init(_ request: WireMessage) {
        self.init(range: request.range(key: 1, end: 2))
        previousKeyValue = request.number(3) != 0
    }
}

extension Compare {
    init(_ request: WireMessage) {
        let operand: Operand =
            switch request.number(2) {
            case 0: .version(request.number(4))
            case 1: .createRevision(request.number(5))
            case 2: .modRevision(request.number(6))
            case 3: .value(request.bytes(7))
            default: .lease(request.number(8))
            }
        let relation: Relation = Relation(rawValue: UInt8(clamping: request.number(1))) ?? .equal
        self.init(range: request.range(key: 3, end: 64), relation: relation, operand: operand)
    }
}

extension KeyValueTransaction {
    init(_ request: WireMessage) throws {
        self.init()
        compares = try request.messages(1).map(Compare.init)
        (success, failure) = (
            try request.messages(2).flatMap(Self.operations), try request.messages(3).flatMap(Self.operations)
        )
    }

    private static func operations(_ request: WireMessage) throws -> [Operation] {
        var operations: [Operation] = try request.messages(1).map { .range(RangeQuery($0)) }
        operations += try request.messages(2).map { .put(PutOperation($0)) }
        operations += try request.messages(3).map { .delete(DeleteOperation($0)) }
        operations += try request.messages(4).map { .transaction(try KeyValueTransaction($0)) }
        return operations
    }
}
