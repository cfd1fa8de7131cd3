import Automata

/// What the table `quotas` holds of a node that has one: how much there is, the node itself included, and how much there
/// may be.
struct QuotaRecord: Hashable, Sendable {
    var nodes: Int64 = 0
    var bytes: Int64 = 0
    var limits = Limits()

    /// Hard limits; nil where there is none. Soft ones refuse nothing.
    struct Limits: Hashable, Sendable {
        var nodes: Int64?
        var bytes: Int64?
    }

    init() {}

    init(decoding bytes: UnsafeRawBufferPointer) throws {
        self = try StoreError.reading("a quota") {
            var record = QuotaRecord()
            var reader = TreeRowReader(bytes)
            record.nodes = try reader.reckoned()
            record.bytes = try reader.reckoned()
            // One more than the limit, so that 0 is none.
            record.limits.nodes = try reader.reckoned().asLimit
            record.limits.bytes = try reader.reckoned().asLimit
            try reader.end()
            return record
        }
    }

    var encoded: [UInt8] {
        var encoder = CommandEncoder(capacity: 16)
        encoder.write(nodes)
        encoder.write(bytes)
        encoder.write((limits.nodes ?? -1) + 1)
        encoder.write((limits.bytes ?? -1) + 1)
        return encoder.bytes
    }

    /// As ZooKeeper's clients read it.
    var text: [UInt8] { Array("count=\(nodes),bytes=\(bytes)".utf8) }
}

extension Int64 {
    fileprivate var asLimit: Int64? { self > 0 ? self - 1 : nil }
}

extension QuotaRecord.Limits {
    /// Of what ZooKeeper's clients write: `count=N,bytes=N=;byteHardLimit=N;countHardLimit=N`, in any order; a limit that
    /// is missing, negative, no number or beyond what there can be is none.
    init(text: [UInt8]) {
        for part in text.split(whereSeparator: { $0 == UInt8(ascii: ",") || $0 == UInt8(ascii: ";") }) {
            let pair = part.split(separator: UInt8(ascii: "="), omittingEmptySubsequences: false)
            guard pair.count >= 2, let number = Int64(String(decoding: pair[1], as: UTF8.self)),
                (0..<1 << 50).contains(number)
            else { continue }
            switch String(decoding: pair[0], as: UTF8.self) {
            case "countHardLimit": nodes = number
            case "byteHardLimit": bytes = number
            default: break
            }
        }
    }
}

/// Where clients keep quotas: the limits and the usage of `/a/b` are nodes below `/zookeeper/quota/a/b`. The root has none,
/// nor has what stands below `/zookeeper`.
enum QuotaPath {
    private static let limits = Array("/zookeeper_limits".utf8)
    private static let usage = Array("/zookeeper_stats".utf8)

    /// The node whose limits stand at this path.
    static func target(ofLimits path: [UInt8]) -> [UInt8]? { target(of: path, named: limits) }

    /// Where the usage of a node stands.
    static func usage(of target: [UInt8]) -> [UInt8] { BuiltInNodes.quota + target + usage }

    /// The node whose usage stands at this path.
    static func target(ofUsage path: [UInt8]) -> [UInt8]? { target(of: path, named: usage) }

    private static func target(of path: [UInt8], named name: [UInt8]) -> [UInt8]? {
        let quota = BuiltInNodes.quota
        guard path.count > quota.count + name.count, TreePath.isWithin(path, quota),
            path.suffix(name.count).elementsEqual(name)
        else { return nil }
        let target = [UInt8](path[quota.count..<(path.count - name.count)])
        return TreePath.isWithin(target, BuiltInNodes.system) ? nil : target
    }
}
