import Coordination
import Member
import Testing

@testable import ConsulDialect

/// A cluster in which one member understands only the first version of Consul's commands.
final class MixedCluster: CoordinationService {
    private let base: MemoryService

    init(_ base: MemoryService) { self.base = base }

    func openPort(deliver: @escaping @Sendable ([ServiceDelivery]) -> Void) -> any ServicePort {
        Port(base.openPort(deliver: deliver), deliver)
    }
    func read<R>(_ body: (any OrderedReader) throws -> R) throws -> R { try base.read(body) }
    func openView() throws -> any OrderedView { try base.openView() }
    func note(failedReading error: any Error) { base.note(failedReading: error) }
    var status: ServiceStatus { base.status }
    var metrics: [ServiceMetric] { base.metrics }
    var limits: ServiceLimits { base.limits }

    private final class Port: ServicePort {
        private let base: any ServicePort
        private let deliver: ([ServiceDelivery]) -> Void

        init(_ base: any ServicePort, _ deliver: @escaping ([ServiceDelivery]) -> Void) {
            (self.base, self.deliver) = (base, deliver)
        }

        func submit(_ request: ServiceRequest, token: UInt64) {
            guard case .command(let payload) = request,
                (try? EntryPayload.withCommand(in: payload) { _, version, space in
                    space == .catalog && version > 1
                }) == true
            else { return base.submit(request, token: token) }
            deliver([.answer(token: token, .failure(.notUnderstoodByAll))])
        }
        func watch(_ specification: WatchSpecification, watcher: WatcherID) {
            base.watch(specification, watcher: watcher)
        }
        func cancelWatch(_ watcher: WatcherID) { base.cancelWatch(watcher) }
        func consumed(bytes: Int, watcher: WatcherID) { base.consumed(bytes: bytes, watcher: watcher) }
        func requestProgress(of watchers: [WatcherID], token: UInt64) {
            base.requestProgress(of: watchers, token: token)
        }
        func awaitTold(upTo revision: Int64, _ watchers: [WatcherID], token: UInt64) {
            base.awaitTold(upTo: revision, watchers, token: token)
        }
        func flush() { base.flush() }
        func close() { base.close() }
    }
}

@Suite("Deleting a large tree") struct LargeTreeTests {
    @Test("it is deleted key by key, also beside an older release", arguments: [false, true])
    func olderMember(isMixed: Bool) throws {
        func service(_ base: MemoryService) -> any CoordinationService { isMixed ? MixedCluster(base) : base }
        let world = try ConsulWorld(service: service) { $0.maxBodyBytes = 1 << 20 }
        for batch in 0..<100 {
            let operations = (0..<50).map { #"{"KV":{"Verb":"set","Key":"t/\#(batch)/\#($0)"}}"# }
            #expect(try world.ask("PUT", "/v1/txn", "[\(operations.joined(separator: ","))]").status == 200)
        }
        #expect(try world.ask("DELETE", "/v1/kv/t/?recurse").body == "true")
        #expect(try world.ask("GET", "/v1/kv/t/?keys").status == 404)
        var tombstones = 0
        try world.service.read {
            try CatalogReader($0).visitDeletions(below: []) { _, _, _ in tombstones += 1 }
        }
        #expect(tombstones == 5_000)
    }
}
