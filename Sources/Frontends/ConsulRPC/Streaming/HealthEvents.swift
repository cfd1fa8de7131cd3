import ConsulDialect
import ProtobufWire

/// Turns successive lists of a service's instances into the events of a subscription: a snapshot, and then the differences.
struct HealthEvents {
    struct Key: Hashable {
        let node: [UInt8]
        let serviceID: [UInt8]
    }

    struct Instance {
        let key: Key
        let message: [UInt8]
        /// The hash has a secret seed, so clients cannot make two versions collide.
        let digest: Int
    }

    /// Agents accept messages of 4 MiB.
    private static let batchBytes: Int = 1 << 20

    private let isResuming: Bool
    /// The digests of what the agent has; nil before the snapshot.
    private var known: [Key: Int]?
    private(set) var index: UInt64 = 0

    init(isResuming: Bool) { self.isResuming = isResuming }

    static func instances(in response: APIResponse) throws(RPCFailure) -> [Instance] {
        guard response.status == 200 else { throw RPCFailure(response.errorText) }
        var instances: [Instance] = []
        try JSONValue.visitElements(of: response.body) { (json: JSONValue) in
            let (node, id): (String, String) = (
                json["Node"]?["Node"]?.string ?? "", json["Service"]?["ID"]?.string ?? ""
            )
            let message: [UInt8] = MessageSchema.instance.protobuf(json)
            var hasher = Hasher()
            message.withUnsafeBytes { hasher.combine(bytes: $0) }
            instances.append(
                Instance(
                    key: Key(node: Array(node.utf8), serviceID: Array(id.utf8)), message: message,
                    digest: hasher.finalize()))
        }
        return instances
    }

    /// Returns the messages to send.
    mutating func advance(to instances: [Instance], at newIndex: UInt64) -> [[UInt8]] {
        let hasAdvanced: Bool = exchange(&index, with: newIndex) != newIndex
        let current: [Key: Int] = Dictionary(instances.map { ($0.key, $0.digest) }) { $1 }
        let previous: [Key: Int]? = exchange(&known, with: current)
        var updates: [[UInt8]] = (previous ?? [:]).keys.filter { current[$0] == nil }.map { (key: Key) in
            let gone: JSONValue = .object([
                "Node": .object(["Node": .text(String(decoding: key.node, as: UTF8.self))]),
                "Service": .object(["ID": .text(String(decoding: key.serviceID, as: UTF8.self))]),
            ])
            return update(MessageSchema.instance.protobuf(gone), isRemoval: true)
        }
        updates += instances.filter { previous?[$0.key] != $0.digest }.map {
            update($0.message, isRemoval: false)
        }
        // An empty batch still brings the agent's index up to that of the other queries.
        guard previous == nil else { return updates.isEmpty && !hasAdvanced ? [] : batches(of: updates) }
        let (endOfSnapshot, newSnapshotToFollow): ([UInt8], [UInt8]) = (
            event { $0.write(true, as: 2) }, event { $0.write(true, as: 3) }
        )
        return (isResuming ? [newSnapshotToFollow] : []) + batches(of: updates) + [endOfSnapshot]
    }

    private func update(_ instance: [UInt8], isRemoval: Bool) -> [UInt8] {
        event {
            $0.nest(as: 10) {
                $0.write(isRemoval, as: 1)
                $0.write(instance, as: 2)
            }
        }
    }

    /// An agent applies a batch atomically.
    private func batches(of updates: [[UInt8]]) -> [[UInt8]] {
        var batches: [ProtobufWriter] = [ProtobufWriter()]
        for update in updates {
            if batches[batches.count - 1].bytes.count > Self.batchBytes { batches.append(ProtobufWriter()) }
            batches[batches.count - 1].write(update, as: 1)
        }
        return batches.map { (batch: ProtobufWriter) in event { $0.write(batch.bytes, as: 4, always: true) } }
    }

    private func event(_ writePayload: (inout ProtobufWriter) -> Void) -> [UInt8] {
        ProtobufWriter.message {
            $0.write(index, as: 1)
            writePayload(&$0)
        }
    }
}
