/// The methods and messages of etcd's `rpc.proto` that the Kubernetes workload uses.
enum EtcdAPI {
    static let range = GRPCMethod("KV/Range")
    static let rangeStream = GRPCMethod("KV/RangeStream")
    static let txn = GRPCMethod("KV/Txn")
    static let compact = GRPCMethod("KV/Compact")
    static let watch = GRPCMethod("Watch/Watch")
    static let leaseGrant = GRPCMethod("Lease/LeaseGrant")

    /// The revision in the header of any response.
    static func revision(of response: UnsafeRawBufferPointer) throws(Failure) -> Int {
        try ProtobufReader.field(3, of: ProtobufReader.field(1, of: response).content).value
    }

    static func hasSucceeded(txn response: UnsafeRawBufferPointer) throws(Failure) -> Bool {
        try ProtobufReader.field(2, of: response).value == 1
    }
}

/// A view of an `mvccpb.KeyValue`. All of its fields are empty or 0 if the message is absent.
struct KeyValue {
    private(set) var key = UnsafeRawBufferPointer(start: nil, count: 0)
    private(set) var value = UnsafeRawBufferPointer(start: nil, count: 0)
    private(set) var modRevision = 0
    private(set) var lease = 0

    init(_ bytes: UnsafeRawBufferPointer) throws(Failure) {
        var reader = ProtobufReader(bytes: bytes)
        while let field = try reader.next() {
            switch field.number {
            case 1: key = field.content
            case 3: modRevision = field.value
            case 5: value = field.content
            case 6: lease = field.value
            default: break
            }
        }
    }
}

/// The parts of a `TxnRequest`.
extension ProtobufWriter {
    mutating func ifModRevision(of key: [UInt8], is revision: Int) {
        message(1) {
            $0.integer(2, 2)
            $0.bytes(3, key)
            $0.integer(6, revision)
        }
    }

    mutating func ifVersion(of key: [UInt8], is version: Int) {
        message(1) {
            $0.bytes(3, key)
            $0.integer(4, version)
        }
    }

    mutating func thenPut(_ key: [UInt8], _ value: [UInt8], lease: Int = 0) {
        message(2) {
            $0.message(2) {
                $0.bytes(1, key)
                $0.bytes(2, value)
                if lease != 0 { $0.integer(3, lease) }
            }
        }
    }

    mutating func thenDelete(_ key: [UInt8]) { message(2) { $0.message(3) { $0.bytes(1, key) } } }

    mutating func elseGet(_ key: [UInt8]) { message(3) { $0.message(1) { $0.bytes(1, key) } } }
}
