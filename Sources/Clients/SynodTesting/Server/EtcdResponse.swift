import Coordination
import ProtobufWire

/// The responses of etcd's API as bytes, by the field numbers of `etcdserverpb.proto`.
enum EtcdResponse {
    static func message(at revision: Int64, _ body: (inout ProtobufWriter) -> Void) -> [UInt8] {
        ProtobufWriter.message { writer in
            writer.nest(as: 1) { $0.write(revision, as: 3) }
            body(&writer)
        }
    }

    static func lease(_ id: Int64, _ seconds: Int64, at revision: Int64) -> [UInt8] {
        message(at: revision) { writer in
            writer.write(id, as: 2)
            writer.write(seconds, as: 3)
        }
    }

    static func encode(_ answer: KeyValueTransactionOutcome.Answer) -> [UInt8] {
        switch answer {
        case .range(let result):
            message(at: result.revision) { writer in
                write(result.keyValues, as: 2, to: &writer)
                writer.write(result.more, as: 3)
                writer.write(result.count, as: 4)
            }
        case .put(let previous, let revision):
            message(at: revision) { write(previous.map { [$0] } ?? [], as: 2, to: &$0) }
        case .deleted(let count, let previous, let revision):
            message(at: revision) { writer in
                writer.write(count, as: 2)
                write(previous, as: 3, to: &writer)
            }
        case .transaction(let outcome, let revision):
            message(at: revision) { writer in
                writer.write(outcome.succeeded, as: 2)
                for step in outcome.answers { writer.nest(as: 3) { write(step, to: &$0) } }
            }
        }
    }

    static func events(_ batch: WatchBatch, of watch: Int64) -> [UInt8] {
        message(at: batch.revision) { writer in
            writer.write(watch, as: 2)
            for event in batch.events {
                writer.nest(as: 11) { writer in
                    writer.write(event.kind == .delete, as: 1)
                    write([event.keyValue], as: 2, to: &writer)
                    write(event.previous.map { [$0.keyValue] } ?? [], as: 3, to: &writer)
                }
            }
        }
    }

    private static func write(_ step: KeyValueTransactionOutcome.Answer, to writer: inout ProtobufWriter) {
        switch step {
        case .range: writer.write(encode(step), as: 1)
        case .put: writer.write(encode(step), as: 2)
        case .deleted: writer.write(encode(step), as: 3)
        // etcd leaves the header of a nested transaction empty.
        case .transaction(let outcome, _): writer.write(encode(.transaction(outcome, revision: 0)), as: 4)
        }
    }

    private static func write(_ keyValues: [KeyValue], as field: Int, to writer: inout ProtobufWriter) {
        for keyValue in keyValues {
            writer.nest(as: field) { writer in
                writer.write(keyValue.key, as: 1)
                writer.write(keyValue.createRevision, as: 2)
                writer.write(keyValue.modRevision, as: 3)
                writer.write(keyValue.version, as: 4)
                writer.write(keyValue.value, as: 5)
                writer.write(keyValue.lease, as: 6)
            }
        }
    }
}
