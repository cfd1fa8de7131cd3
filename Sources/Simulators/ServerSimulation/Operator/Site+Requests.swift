import Automata

extension Site {
    /// Runs the scripts of all served APIs. They expect to find none of their data, so only the first time is checked.
    func sendRequests() async {
        let isChecked: Bool = !hasRunScripts && !World.oneIn(3)
        hasRunScripts = true
        // Checks and sessions of a server that has just returned take a moment to recover.
        await World.wait(.seconds(3))
        let client = ClientProcess("script", on: workload.operatorMachine, servers: workload.servers)
        for script: RequestScript in RequestScript.all where plan.servedAPIs.contains(script.api) {
            guard plan.hasConsulACLs || script.text != RequestScript.consulACLs.text else { continue }
            if !isChecked { disturbSoon() }
            let server: Machine =
                script.api == .chubby ? await chubbyMaster(for: client) : anyServer().machine
            await script.run(as: client, on: server, isChecked: isChecked)
        }
        if plan.servedAPIs.contains(.zookeeper) {
            if !isChecked { disturbSoon() }
            await ZooKeeperScript.run(as: client, isChecked: isChecked, setsACL: plan.hasZnodeACLs)
        }
        await awaitHealth()
        let server: ServerUnit = anyServer()
        await removeInterruptedJoins()
        for report: String in ["doctor", "du", "locks"] { await server.admin(report) }
        let api: API = plan.clientAPIs[0]
        await server.admin("history", api.path(of: Workload.key), "--api=\(api)")
    }

    private func disturbSoon() {
        faults.schedule(afterMilliseconds: 0...200) { [self] in await disturb() }
    }

    private func chubbyMaster(for client: ClientProcess) async -> Machine {
        let http = HTTPClient(client, port: API.chubby.port)
        var address: String?
        // A cell has no master until a client asks for one.
        await World.expect("the cell has a master", within: .seconds(60)) {
            address = try? await http.send("POST /synod.chubby.v1.Cell/Locate", "{}")["master"]
            return address != nil
        }
        return (servers.first { address == "\($0.machine.host):\(API.chubby.port)" } ?? anyServer()).machine
    }
}
