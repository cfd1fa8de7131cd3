import Automata

// The power of one machine or of all fails, at a moment when a server may rely on something that is not durable yet.
extension Site {
    func failPower() async {
        // This one tends to return last, so the others must do without what only it has stored.
        let first: ServerUnit = await (World.random.coin() ? leader() : nil) ?? anyServer()
        let moment = Condition()
        var hasCome: Bool = false
        var eventsLeft: Int = 1
        let onEvent: @Simulated () -> Void = {
            eventsLeft -= 1
            hasCome = eventsLeft <= 0
            moment.signal()
        }
        switch World.random.index(plan.trimsWAL ? 4 : 2) {
        case 0:
            await slowDownDisks(of: World.random.coin() ? servers.filter { $0 !== first } : [])
            eventsLeft = World.random.number(in: 1...20)
            first.guest?.onDiskBusy = onEvent
        case 1:
            await slowDownDisks(of: servers)
            for (_, checker) in workload.lists { checker.onAcknowledgment = onEvent }
        default:
            first.guest?.onRemoved = { if $0.hasSuffix(".wal") { onEvent() } }
            Simulated.start { [self] in
                for _ in 0..<200 where !hasCome { _ = await workload.isServed(by: first.machine) }
            }
        }
        await moment.wait(until: World.now + .seconds(15)) { hasCome }
        hasCome = true
        for server: ServerUnit in World.oneIn(4) ? [first] : servers {
            faults.inject(
                .powerFailure, at: server, in: self,
                for: World.span(milliseconds: 100...(server === first ? 9000 : 3000)))
        }
    }

    /// A member loses power while it serves a long command, and is back at once. The command may fail, but must end.
    func failPowerDuringDefragmentation(through relay: ServerUnit) async {
        await awaitHealth()
        let target: ServerUnit = anyServer()
        faults.inject(.slowDisk, at: target, in: self, for: .seconds(1))
        World.schedule(at: World.now + World.span(milliseconds: 100...600)) { [self] in
            faults.inject(.powerFailure, at: target, in: self, for: .milliseconds(100))
        }
        let endpoint: String = "--endpoint=\(relay.machine.host):\(ServerUnit.adminPort)"
        _ = await relay.attempt(["admin", "defrag", target.name, endpoint], on: workload.operatorMachine)
        await awaitHealth()
    }

    /// Slow disks widen the gap between a write and its fsync.
    private func slowDownDisks(of slow: [ServerUnit]) async {
        for server: ServerUnit in slow { faults.inject(.slowDisk, at: server, in: self, for: .seconds(8)) }
        await World.wait(World.span(milliseconds: 1000...3000))
    }
}
