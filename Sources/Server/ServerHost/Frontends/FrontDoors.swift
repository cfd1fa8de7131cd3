import ChubbyProtocol
import Coordination
import Listening
import NIOCore

/// All doors of one process.
struct FrontDoors: Sendable {
    private let doors: [any FrontDoor]

    /// Takes the addresses of all families, or of none.
    static func listen(
        _ frontends: [any Frontend], on loops: any EventLoopGroup,
        notice: @escaping @Sendable (String) -> Void
    ) async throws -> FrontDoors {
        var doors: [any FrontDoor] = []
        do {
            for frontend in frontends { doors.append(try await frontend.listen(on: loops, notice: notice)) }
        } catch {
            await FrontDoors(doors: doors).close()
            throw error
        }
        return FrontDoors(doors: doors)
    }

    var welcomes: [Welcome] { doors.compactMap(\.welcome) }

    func summaries(of service: any CoordinationService) -> [ListenerSummary] {
        doors.flatMap { $0.summaries(of: service) }
    }

    func cellWaits() async -> CellWaits {
        for door in doors {
            if let waits: CellWaits = await door.cellWaits() { return waits }
        }
        return CellWaits()
    }

    func restore(_ writes: [CellRestoration], for client: ClientLabel) async -> [CellRefusal?] {
        for door in doors {
            if let results: [CellRefusal?] = await door.restore(writes, for: client) { return results }
        }
        return writes.map { _ in .notMaster }
    }

    /// Opens those doors that wait for the cluster, or those that do not.
    func open(
        waitingForCluster: Bool, _ service: any CoordinationService, on loop: any EventLoop
    ) async throws {
        for door in doors where door.waitsForCluster == waitingForCluster {
            try await door.open(service, on: loop)
        }
    }

    func admitClients() {
        for door in doors { door.admitClients() }
    }

    func openDuringClusterSearch() async throws {
        for door in doors { try await door.openDuringClusterSearch() }
    }

    /// See `ClientListener.setRefusing`.
    func setRefusing(_ isRefusing: Bool) async throws {
        for listener: ClientListener in doors.flatMap(\.listeners) {
            try await listener.setRefusing(isRefusing)
        }
    }

    func drain(limit: Duration) async {
        await withTaskGroup { group in
            for door in doors { group.addTask { await door.drain(limit: limit) } }
        }
    }

    func close() async {
        for door in doors { await door.close() }
    }
}
