import Automata
import ProtobufWire

/// The imported leases that do not expire, because their holders may still be renewing them at the fenced etcd.
package struct LeaseHold: CodedMessage {
    /// Eight bytes for each lease, in ascending order.
    private var ids: [UInt8] = []

    package init() {}

    package init(_ leases: Set<LeaseID>) {
        for lease in leases.sorted() { ids.appendBigEndian(lease.rawValue) }
    }

    package var leases: Set<LeaseID> {
        ids.withUnsafeBytes { (bytes: UnsafeRawBufferPointer) in
            Set((0..<count).map { LeaseID(bytes.bigEndian(Int64.self, at: $0 * 8)) })
        }
    }

    package var count: Int { ids.count / 8 }
    package var isEmpty: Bool { ids.isEmpty }

    package func contains(_ lease: LeaseID) -> Bool {
        ids.withUnsafeBytes { (bytes: UnsafeRawBufferPointer) in
            var range: Range<Int> = 0..<count
            while !range.isEmpty {
                let middle: Int = range.lowerBound + range.count / 2
                let held = LeaseID(bytes.bigEndian(Int64.self, at: middle * 8))
                if held == lease { return true }
                range = held < lease ? middle + 1..<range.upperBound : range.lowerBound..<middle
            }
            return false
        }
    }

    package static func read(from reader: any OrderedReader) throws -> LeaseHold {
        try MetaKey.leaseHold.bytes.withUnsafeBytes { try reader.value(of: $0, in: .meta) }
            .map { try LeaseHold(stored: $0) } ?? LeaseHold()
    }

    func write(to transaction: any OrderedTransaction) throws {
        if ids.isEmpty {
            try transaction.remove(MetaKey.leaseHold.bytes, in: .meta)
        } else {
            try transaction.put(encoded, for: MetaKey.leaseHold.bytes, in: .meta)
        }
    }

    package mutating func fields(_ coder: inout some FieldCoder) { coder.code(1, "ids", &ids) }
}
