import Automata

// Members that restart at other addresses.
extension Site {
    /// Some servers or all restart at other addresses, which may be each other's.
    func changeAddresses() async {
        let moving: [ServerUnit] = Array(
            World.random.shuffled(servers).prefix(World.random.number(in: 1...servers.count)))
        for server: ServerUnit in moving { await server.stop() }
        let former: [UInt64] = World.random.shuffled(moving.map(\.machine.properties.ip))
        for (server, address) in zip(moving, former) {
            server.machine.properties.ip = World.random.coin() ? address : Machine.newAddress()
        }
        // Outdated flags do no harm while a server has kept its address.
        if moving.count == servers.count || World.random.coin() { updateJoinLists() }
        workload.restartLibraries()
        for server: ServerUnit in moving {
            server.start()
            await World.wait(World.span(milliseconds: 0...1500))
        }
        await disturbSometimes()
        await awaitHealth()
        for server: ServerUnit in moving { await awaitAddress(of: server, at: server) }
        // A server that later loses its data directory has only its flags, and does not start from outdated ones.
        updateJoinLists()
    }

    /// A server moves, and a copy of its data directory starts at the former address. The copy must give way.
    func startCopyAtFormerAddress() async {
        let (server, copy): (ServerUnit, ServerUnit) = (anyServer(), newServer())
        await server.stop()
        server.machine.copy("data", to: "../" + copy.machine.path("data"))
        swap(&server.machine.properties.ip, &copy.machine.properties.ip)
        workload.restartLibraries()
        server.start()
        await server.awaitReadyMessage()
        // A peer that still lists the former address takes whoever responds there for the member.
        for peer: ServerUnit in servers { await awaitAddress(of: server, at: peer) }

        copy.clusterFlags = server.clusterFlags
        copy.extraFlags.append("--name=\(server.name)")
        copy.remedy = ("another process is already running as this member", { copy.isEnabled = false })
        copy.start()
        let process: Guest? = copy.guest
        await World.expect("the copy of \(server.name) stops", within: .seconds(60)) { !copy.isEnabled }
        // It learns of the votes that it lacks only from a peer that sends it the member's messages.
        if process?.output.contains("has forgotten votes") == true {
            World.fail("a peer has taken the copy of \(server.name) for the member")
        }
        updateJoinLists()
    }

    private func awaitAddress(of server: ServerUnit, at peer: ServerUnit) async {
        await World.expect("\(peer.name) lists the new address of \(server.name)", within: .seconds(60)) {
            await peer.admin("member", "list").split(separator: "\n").contains {
                $0.contains(server.name + " ") && $0.contains(server.peerURL)
            }
        }
    }
}
