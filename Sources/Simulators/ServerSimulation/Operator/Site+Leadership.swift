import Automata

// Who leads, and when that may change.
extension Site {
    func leader() async -> ServerUnit? {
        for server: ServerUnit in servers where await metric("etcd_server_is_leader", of: server) == 1 {
            return server
        }
        return nil
    }

    func preferLeader() async {
        let preferred: ServerUnit = anyServer()
        hasPreferredLeader = true
        await anyServer().admin("settings", "set", "leader-priorities", "\(preferred.name)=1")
        await disturbSometimes()
        await World.expect("\(preferred.name) leads", within: .seconds(60)) {
            await World.wait(.seconds(1))
            return await metric("etcd_server_is_leader", of: preferred) == 1
        }
    }

    /// Each server pauses for less than half an election timeout, which must not cause an election.
    func pauseBriefly() async {
        // A preferred leader takes over whenever it likes.
        guard !hasPreferredLeader else { return }
        await World.wait(.seconds(3))
        let (observer, changes): (ServerUnit, String) = (anyServer(), "etcd_server_leader_changes_seen_total")
        guard let before: Int = await metric(changes, of: observer) else {
            World.fail("\(observer.name) does not report its metrics")
        }
        for server: ServerUnit in servers {
            faults.inject(.freeze, at: server, in: self, for: World.span(milliseconds: 100...400))
            await World.wait(.seconds(1))
        }
        guard await metric(changes, of: observer) == before else {
            World.fail("a pause of at most 400 ms has caused an election")
        }
    }
}
