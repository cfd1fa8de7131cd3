import Automata
import Coordination
import Member
import Paxos
import Simulation

// The clients of the catalog at the members of a run.
extension MemberRun {
    mutating func useCatalog() throws(Violation) {
        let mayAsk = operations < plan.operations ?? .max
        let asked = try places.act(at: up.compactMap(catalogDoor), mayAsk: mayAsk, judge, cluster.now)
        for (process, request) in asked { try submit(request, to: process) }
        if mayAsk, !asked.isEmpty { operations += 1 }
        cluster.wake(Wake.catalog, after: places.gap())
    }

    mutating func settleCatalog(since healed: Instant) throws(Violation) {
        let servants = servants
        let doors = up.compactMap(catalogDoor).map { door in
            var door = door
            door.serves = servants.contains(door.process)
            return door
        }
        let isOver = healed + plan.catalog.span * 2 + .seconds(1) < cluster.now
        for (process, request) in try places.settle(at: doors, isOver: isOver, judge, cluster.now) {
            try submit(request, to: process)
        }
        if let late = places.pending.values.first(where: { isLate($0.invoked, since: healed) }) {
            throw Violation(.liveness, "\(late.process) does not answer a client of the catalog")
        }
        cluster.wake(Wake.catalog, after: .milliseconds(20))
    }

    func catalogDoor(_ process: ProcessID) -> CatalogDoor? {
        let time = cluster.clock(of: process)
        return cluster.inspect(process) { host in
            host.member.map {
                CatalogDoor(
                    process: process, store: host.keeper.isSuspended ? nil : host.store.layers, time: time,
                    leads: $0.glance.leader == process)
            }
        } ?? nil
    }
}
