import Coordination
import TextForms

extension AdminServer {
    /// Reads the holders from this member's store, and asks the leader what Chubby's clients are waiting for.
    func locks(_ arguments: AdminArguments) async throws -> JSONValue {
        let apis: [DataAPI] = try DataAPI.selected(by: arguments)
        let limit: Int = try arguments.integer("limit", in: 1...10_000) ?? 100
        let prefix: [UInt8] = Array((arguments["prefix"] ?? "").utf8)
        var notes: [String] = []
        var waits = LeaderWaits()
        do {
            try await call(.linearizableRead)
            let status: ServiceStatus = service.status
            if apis.contains(.chubby), let leader = status.members.first(where: { $0.id == status.leaderID })
            {
                waits = try LeaderWaits(json: await perform(.cellWaits, on: leader))
            }
        } catch {
            notes.append(
                "The list may be outdated and lacks Chubby's waiters: \(AdminFailure(error).message).")
        }
        let found: (locks: [AdminLocks.Lock], isTruncated: Bool) = try await scan {
            [waits] (view: any OrderedReader) in
            try LockTable(of: apis, prefix: prefix, chubbyWaiters: waits.waiters, in: view).rows(limit: limit)
        }
        return AdminLocks(
            locks: found.locks, truncated: found.isTruncated, chubbyBlockers: waits.blockers, notes: notes
        ).json
    }

    func cellWaitsHere() async throws -> LeaderWaits {
        let waits: CellWaits = await host.cellWaits()
        // Every write sends invalidations, and a healthy client acknowledges them within a round trip.
        let slow: [CellWaits.Blocker] = waits.blockers.filter { $0.waited >= .milliseconds(500) }
        return try service.read { (view: any OrderedReader) -> LeaderWaits in
            let reader = CellReader(view)
            let cell: String = try reader.cellName()
            let waiters: [LeaderWaits.Waiter] = try waits.lockWaiters.prefix(20_000).map {
                .init(
                    name: $0.path.name(in: cell), owner: try reader.owner(of: $0.session), shared: $0.isShared
                )
            }
            let blockers: [AdminLocks.Blocker] = try slow.prefix(100).map {
                .init(
                    owner: try reader.owner(of: $0.session), path: $0.path?.name(in: cell),
                    waitedMilliseconds: Int($0.waited.nanoseconds / 1_000_000))
            }
            let leases: [LeaderWaits.Lease] = waits.leases.prefix(20_000).map {
                .init(session: "\($0.session)", seconds: Int($0.left.wholeSeconds))
            }
            return LeaderWaits(waiters: waiters, blockers: blockers, leases: leases)
        }
    }
}
