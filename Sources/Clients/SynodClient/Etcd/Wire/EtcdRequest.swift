import ProtobufWire

/// The requests of etcd's API as bytes; the numbers of the fields are those of `etcdserverpb.proto`.
enum EtcdRequest {
    static func put(_ key: [UInt8], _ value: [UInt8], _ lease: Lease.ID?, previous: Bool) -> [UInt8] {
        ProtobufWriter.message(capacity: key.count + value.count + 24) {
            $0.write(key, as: 1)
            $0.write(value, as: 2)
            $0.write(lease?.rawValue ?? 0, as: 3)
            $0.write(previous, as: 4)
        }
    }

    static func delete(_ keys: Keys, previous: Bool) -> [UInt8] {
        ProtobufWriter.message {
            $0.write(keys.start, as: 1)
            $0.write(keys.end, as: 2)
            $0.write(previous, as: 3)
        }
    }

    static func transaction(
        _ conditions: [Condition], _ steps: [StepRequest], _ others: [StepRequest], with prefix: KeyPrefix
    )
        -> [UInt8]
    {
        ProtobufWriter.message { writer in
            for condition in conditions { writer.nest(as: 1) { write(condition, with: prefix, to: &$0) } }
            for (field, steps) in [(2, steps), (3, others)] {
                for step in steps {
                    writer.nest(as: field) {
                        $0.write(step.message(with: prefix), as: step.kind.rawValue, always: true)
                    }
                }
            }
        }
    }

    private static func write(_ condition: Condition, with prefix: KeyPrefix, to writer: inout ProtobufWriter)
    {
        func compare(target: Int64, _ number: Int64) {
            writer.write(target, as: 2)
            writer.write(number, as: 4 + Int(target), always: true)
        }
        writer.write(condition.relation.rawValue, as: 1)
        let keys: Keys = prefix.stored(condition.keys)
        writer.write(keys.start, as: 3)
        writer.write(keys.end, as: 64)
        switch condition.subject {
        case .version(let version): compare(target: 0, version)
        case .created(let revision): compare(target: 1, revision)
        case .modified(let revision): compare(target: 2, revision)
        case .lease(let lease): compare(target: 4, lease)
        case .value(let value):
            writer.write(3 as Int64, as: 2)
            writer.write(value, as: 7, always: true)
        }
    }

    static func watch(_ keys: Keys, from revision: Int64, previous: Bool, id: Int64 = 0) -> [UInt8] {
        ProtobufWriter.message {
            $0.nest(as: 1) {
                $0.write(keys.start, as: 1)
                $0.write(keys.end, as: 2)
                $0.write(revision, as: 3)
                // News of progress keep a quiet watch ahead of compaction.
                $0.write(true, as: 4)
                $0.write(previous, as: 6)
                $0.write(id, as: 7)
            }
        }
    }

    static func cancelWatch(_ id: Int64) -> [UInt8] {
        ProtobufWriter.message { $0.write(numbers(id), as: 2) }
    }

    static let watchProgress: [UInt8] = ProtobufWriter.message { $0.write([UInt8](), as: 3, always: true) }

    /// A message of numbers, in the fields from 1 on.
    static func numbers(_ numbers: Int64...) -> [UInt8] {
        ProtobufWriter.message {
            for (index, number) in numbers.enumerated() { $0.write(number, as: index + 1) }
        }
    }

    static func authenticate(_ user: ClientSettings.User) -> [UInt8] {
        ProtobufWriter.message {
            $0.write(user.name, as: 1)
            $0.write(user.password, as: 2)
        }
    }
}

struct RangeRequest: Hashable {
    enum Order: Int64 {
        case oldestFirst = 1
        case newestFirst
    }

    var keys: Keys
    var limit = 0
    var consistency = Consistency.linearizable
    var withoutValues = false
    var countsOnly = false
    /// By the revision of creation; nil for the order of keys.
    var order: Order?
    /// 0 for any.
    var createdUpTo: Int64 = 0

    func message(with prefix: KeyPrefix) -> [UInt8] {
        let keys: Keys = prefix.stored(keys)
        return ProtobufWriter.message {
            $0.write(keys.start, as: 1)
            $0.write(keys.end, as: 2)
            $0.write(Int64(limit), as: 3)
            $0.write(consistency.revision, as: 4)
            if let order {
                $0.write(order.rawValue, as: 5)
                $0.write(2 as Int64, as: 6)
            }
            $0.write(consistency.isLocal, as: 7)
            $0.write(withoutValues, as: 8)
            $0.write(countsOnly, as: 9)
            $0.write(createdUpTo, as: 13)
        }
    }
}
