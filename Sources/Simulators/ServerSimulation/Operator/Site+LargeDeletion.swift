import Automata

extension Site {
    /// Deletes one or two large trees at about the same time, while clients write to the same APIs and may meet a fault.
    func deleteLargeTrees() async {
        let client = ClientProcess("deleter", on: workload.operatorMachine, servers: workload.servers)
        let trees: [any LargeDeletion] = (0..<World.random.number(in: 1...2)).map {
            let name: String = "tree-\(World.now.nanoseconds)-\($0)"
            return World.oneIn(3)
                ? LargeSession(name, client) : LargeTree(name, isInEtcd: World.random.coin(), client)
        }
        for tree: any LargeDeletion in trees { await tree.fill() }
        if trees.last?.expires == true { await World.wait(.seconds(LargeTree.ttlSeconds)) }
        // Computing takes no time, so only waiting for a CPU lets other commands arrive during a preparation.
        for server: ServerUnit in servers where World.random.coin() {
            faults.inject(.busyCPU, at: server, in: self, for: .seconds(2))
        }
        for api: API in [.etcd, .consul, .zookeeper] where !World.oneIn(4) {
            Simulated.start { [keys = api.keyClient(in: client)] in
                for _ in 0..<20 {
                    _ = try? await keys.write("beside-\(World.now.nanoseconds)", "x", ifVersion: 0)
                    await client.wait(World.span(milliseconds: 0...10))
                }
            }
        }
        for tree: any LargeDeletion in trees {
            await World.wait(World.span(milliseconds: 0...20))
            Simulated.start { await tree.delete() }
        }
        await World.wait(World.span(milliseconds: 0...World.random.element([10, 200])))
        await disturbSometimes()
        await awaitHealth()
        await World.expect("the large deletions succeed", within: .seconds(90)) {
            trees.allSatisfy(\.isDeleted)
        }
        for tree: any LargeDeletion in trees {
            for server: ServerUnit in servers { await tree.expectAbsence(at: server.machine) }
        }
        // The next comparison shows whether a server that had prepared a deletion differs from one that had not.
        await World.wait(.seconds(6))
    }
}
