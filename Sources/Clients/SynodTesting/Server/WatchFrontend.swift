import Coordination
import ProtobufWire

/// The watch streams of etcd's API. Events are sent as they happen, so no watch is ever behind.
final class WatchFrontend {
    private struct Watch {
        let stream: ServerStream
        let id: Int64
    }

    private let member: InProcessMember
    private var watches: [WatcherID: Watch] = [:]
    private var lastNumber: UInt64 = 0

    init(_ member: InProcessMember) {
        self.member = member
        member.onDelivery = { [unowned self] in deliver($0) }
    }

    func receive(_ bytes: [UInt8], on stream: ServerStream) {
        guard let request: WireMessage = try? WireMessage(bytes[...]) else { return }
        if let creation: WireMessage = try? request.messages(1).first {
            create(creation, on: stream)
        } else if let id: Int64 = try? request.messages(2).first?.number(1) {
            cancel { $0.stream === stream && $0.id == id }
        } else {
            stream.send(
                EtcdResponse.message(at: member.service.status.revision) { $0.write(-1 as Int64, as: 2) })
        }
    }

    func close(_ stream: ServerStream) { cancel { $0.stream === stream } }

    private func cancel(where isCancelled: (Watch) -> Bool) {
        for (watcher, watch) in watches where isCancelled(watch) {
            watches[watcher] = nil
            member.port.cancelWatch(watcher)
        }
        member.flush()
    }

    private func create(_ request: WireMessage, on stream: ServerStream) {
        let (id, revision): (Int64, Int64) = (request.number(7), member.service.status.revision)
        let range: KeyRange = request.range(key: 1, end: 2)
        let isEmpty: Bool = range.end.map { !$0.isEmpty && !range.key.lexicographicallyPrecedes($0) } ?? false
        stream.send(
            EtcdResponse.message(at: revision) { writer in
                writer.write(isEmpty ? -1 : id, as: 2)
                writer.write(true, as: 3)
                writer.write(isEmpty, as: 4)
                writer.write(isEmpty ? "mvcc: watcher range is empty" : "", as: 6)
            })
        guard !isEmpty else { return }
        var specification = WatchSpecification(
            range: range, startRevision: request.number(3) == 0 ? revision + 1 : request.number(3))
        specification.wantsPrevious = request.number(6) != 0
        lastNumber += 1
        watches[WatcherID(lastNumber)] = Watch(stream: stream, id: id)
        member.port.watch(specification, watcher: WatcherID(lastNumber))
        member.flush()
    }

    private func deliver(_ delivery: ServiceDelivery) {
        switch delivery {
        case .events(let watcher, let batch):
            guard let watch: Watch = watches[watcher] else { return }
            if !batch.events.isEmpty { watch.stream.send(EtcdResponse.events(batch, of: watch.id)) }
            member.port.consumed(bytes: batch.bytes, watcher: watcher)
        case .watchCompacted(let watcher, let revision):
            guard let watch: Watch = watches.removeValue(forKey: watcher) else { return }
            watch.stream.send(
                EtcdResponse.message(at: 0) { writer in
                    writer.write(watch.id, as: 2)
                    writer.write(true, as: 4)
                    writer.write(revision, as: 5)
                })
        case .answer, .progress, .leaderLost: break
        }
    }
}
