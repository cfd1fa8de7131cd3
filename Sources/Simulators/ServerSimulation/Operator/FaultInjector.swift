import Automata
import CSimulatedLibc

/// Faults that lose no durable data and end by themselves. They can overlap each other and any procedure.
@Simulated final class FaultInjector {
    enum Kind: CaseIterable {
        case crash, powerFailure, freeze
        /// The server is cut off from its peers in both directions or in one, while clients still reach it.
        case partition, cannotSend, cannotReceive
        case brokenLink, clientPartition, connectionReset, slowDisk, busyCPU, clockStep

        /// After any of these, the other servers must carry on without this one.
        static let outages: [Kind] = [
            .crash, .powerFailure, .freeze, .partition, .cannotSend, .cannotReceive,
        ]
    }

    private var repairs: [Int: @Simulated () -> Void] = [:]
    private var count: Int = 0
    private var scheduledCount: Int = 0

    func inject(_ kind: Kind, at server: ServerUnit, in site: Site, for span: TimeSpan) {
        World.trace("fault: \(kind) at \(server.name) for \(span)")
        end(after: span, with: begin(kind, at: server, in: site))
    }

    func cutOff(_ client: Machine, from servers: [ServerUnit], for span: TimeSpan, isOneWay: Bool? = nil) {
        let machines: [Machine] = servers.map(\.machine)
        let isOneWay: Bool = isOneWay ?? World.random.coin()
        World.trace("fault: \(isOneWay ? "cannotSend" : "clientPartition") at \(client.name) for \(span)")
        end(after: span, with: isOneWay ? drop(machines.map { (client, $0) }) : cut(client, from: machines))
    }

    /// Runs servers of another cluster.
    func switchOn(_ servers: [ServerUnit], for span: TimeSpan) {
        World.trace("fault: \(servers.map(\.name).joined(separator: ", ")) of another cluster for \(span)")
        for server: ServerUnit in servers { server.start() }
        end(after: span) { for server: ServerUnit in servers { server.kill() } }
    }

    private func end(after span: TimeSpan, with repair: @escaping @Simulated () -> Void) {
        count += 1
        repairs[count] = repair
        World.schedule(at: World.now + span) { [count] in self.repairs.removeValue(forKey: count)?() }
    }

    /// Runs `inject` in the background after a delay. `awaitEnd` waits for it, so no fault reaches the next procedure.
    func schedule(
        afterMilliseconds delay: ClosedRange<UInt64>, _ inject: @escaping @Simulated () async -> Void
    ) {
        scheduledCount += 1
        Simulated.start { [self] in
            await World.wait(World.span(milliseconds: delay))
            scheduledCount -= 1
            await inject()
        }
    }

    func awaitEnd() async {
        while scheduledCount > 0 || !repairs.isEmpty { await World.wait(.milliseconds(100)) }
    }

    func endAll() {
        World.trace("all faults end")
        for number: Int in repairs.keys.sorted() { repairs.removeValue(forKey: number)?() }
    }

    /// Returns what ends the fault.
    private func begin(_ kind: Kind, at server: ServerUnit, in site: Site) -> @Simulated () -> Void {
        let machine: Machine = server.machine
        let peers: [Machine] = site.servers.map(\.machine).filter { $0 !== machine }
        switch kind {
        case .crash:
            server.guest?.kill()
            return { server.resume() }
        case .powerFailure:
            machine.losePower()
            return {
                machine.hasPower = true
                server.resume()
            }
        case .freeze:
            machine.isFrozen = true
            return { machine.isFrozen = false }
        case .partition: return cut(machine, from: peers)
        case .cannotSend: return drop(peers.map { (machine, $0) })
        case .cannotReceive: return drop(peers.map { ($0, machine) })
        case .brokenLink: return cut(machine, from: Array(World.random.shuffled(peers).prefix(1)))
        case .clientPartition:
            return cut(World.random.element(site.workload.machines), from: peers + [machine])
        case .connectionReset:
            server.guest?.resetConnections()
            return {}
        case .slowDisk:
            let extra: UInt64 = World.span(milliseconds: 200...3000).nanoseconds
            machine.properties.sync_nanoseconds += extra
            return { machine.properties.sync_nanoseconds -= extra }
        case .busyCPU:
            machine.properties.is_cpu_busy = true
            return { machine.properties.is_cpu_busy = site.plan.hasBusyCPUs }
        case .clockStep:
            machine.properties.wall_clock_error =
                Int64(World.random.number(in: -100_000...100_000)) * 1_000_000_000
            return { machine.properties.wall_clock_error = 0 }
        }
    }

    private func cut(_ machine: Machine, from others: [Machine]) -> @Simulated () -> Void {
        drop(others.flatMap { [(machine, $0), ($0, machine)] })
    }

    private func drop(_ paths: [(source: Machine, target: Machine)]) -> @Simulated () -> Void {
        for (source, target) in paths { source.cutOff.append(target) }
        return {
            for (source, target) in paths {
                if let index: Int = source.cutOff.firstIndex(where: { $0 === target }) {
                    source.cutOff.remove(at: index)
                }
            }
        }
    }
}
