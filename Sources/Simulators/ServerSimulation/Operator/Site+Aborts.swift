import Automata

extension Site {
    /// Many clients pipeline requests, and end their connections at any byte without waiting for the responses. The servers must
    /// survive that, and must close their own ends.
    func abortRequests() async {
        let client = ClientProcess("aborter", on: workload.operatorMachine, servers: workload.servers)
        let count: Int = 300
        var aborted: [(connection: Connection, description: String)] = []
        var finished: Int = 0
        // Computing takes no time, so only waiting for a CPU lets a connection end while a server works on it.
        for server: ServerUnit in servers where !World.oneIn(4) {
            faults.inject(.busyCPU, at: server, in: self, for: .seconds(4))
        }
        for _ in 0..<count {
            Simulated.start { [self] in
                defer { finished += 1 }
                await client.wait(World.span(milliseconds: 0...3000))
                let pipeline = RequestPipeline(for: World.random.element(plan.servedAPIs))
                if let result = try? await abort(pipeline, as: client) { aborted.append(result) }
            }
        }
        await disturbSometimes()
        await World.expect("the clients end their connections", within: .seconds(30)) { finished == count }
        await awaitHealth()
        for (connection, description) in aborted {
            await World.expect(description, within: .seconds(30)) { connection.isReleasedByServer }
        }
    }

    private func abort(_ pipeline: RequestPipeline, as client: ClientProcess) async throws -> (
        connection: Connection, description: String
    ) {
        let server: Machine = client.anyServer()
        let connection = try await Connection(client, to: server, port: pipeline.port)
        let longestPause: UInt64 = World.random.element([0, 5, 30, 100])
        var unsent: [UInt8] = []
        for (_, bytes) in pipeline.requests {
            if !unsent.isEmpty, World.oneIn(3) {
                connection.send(unsent)
                unsent = []
                await client.wait(World.span(milliseconds: 0...longestPause))
            }
            unsent += bytes
        }
        let omitted: Int = World.oneIn(3) ? World.random.index(unsent.count) : 0
        connection.send(unsent.dropLast(omitted))
        if World.random.coin() {
            // The server may then learn of the end between two responses.
            _ = await connection.hasInput(before: World.now + .milliseconds(500))
        } else {
            await client.wait(World.span(milliseconds: 0...longestPause))
        }
        let ending: Connection.Ending = World.random.element(Connection.Ending.allCases)
        connection.end(with: ending)
        let sent: String = pipeline.requests.map(\.name).joined(separator: ", ")
        return (
            connection,
            "\(server.name) closes its socket after \(sent), \(omitted) bytes short, and \(ending)"
        )
    }
}
