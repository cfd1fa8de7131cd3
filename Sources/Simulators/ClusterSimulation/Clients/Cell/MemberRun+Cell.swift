import Automata
import Coordination
import Member
import Simulation

/// A member as the cell's master and clients find it.
struct CellDoor {
    let process: ProcessID
    /// Nil while nothing can be relied on.
    let store: (any OrderedStore)?
    /// By the clock of its machine.
    let time: Instant
    let leader: ProcessID?
}

// The clients of the cell at the members of a run.
extension MemberRun {
    mutating func useCell(isCalm: Bool) throws(Violation) {
        let mayAsk = operations < plan.operations ?? .max
        let asked = try cells.act(
            at: up.compactMap(cellDoor), mayAsk: mayAsk, isCalm: isCalm, judge, cluster.now)
        for (process, request) in asked { try submit(request, to: process) }
        if mayAsk, !isCalm, !asked.isEmpty { operations += 1 }
        cluster.wake(Wake.cell, after: cells.gap())
    }

    private func cellDoor(_ process: ProcessID) -> CellDoor? {
        let time = cluster.clock(of: process)
        return cluster.inspect(process) { host in
            host.member.map {
                CellDoor(
                    process: process, store: host.keeper.isSuspended ? nil : host.store.layers, time: time,
                    leader: $0.glance.leader)
            }
        } ?? nil
    }
}

extension MemberStatistics {
    mutating func note(_ cells: CellClients, _ judge: CellJudge) {
        points.merge(cells.points, uniquingKeysWith: +)
        points.merge(judge.points, uniquingKeysWith: +)
    }
}
