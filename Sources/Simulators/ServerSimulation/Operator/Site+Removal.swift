// The ways in which an operator removes a member.
extension Site {
    /// Tries the API of the site's clients first, and then `synod admin`, which must succeed or find the member gone.
    func remove(_ lost: ServerUnit) async {
        let survivor: ServerUnit = anyServer(except: lost)
        let client = ClientProcess("administrator", on: workload.operatorMachine) { [survivor.machine] }
        switch World.random.element(plan.clientAPIs) {
        case .etcd: try? await removeInEtcd(lost, as: client)
        case .zookeeper: try? await removeInZooKeeper(lost, as: client)
        case .consul:
            _ = try? await HTTPClient(client, port: API.consul.port).send(
                "DELETE /v1/operator/raft/peer?address=\(lost.machine.host):\(ServerUnit.peerPort)")
        case .chubby: break
        }
        await survivor.admin("member", "remove", lost.name, "--yes", orFind: "no member is named")
    }

    /// Commands that visit every member, such as `doctor` and `defrag`, fail while a dead learner remains.
    func removeInterruptedJoins() async {
        while let name: String = interruptedJoins.popLast() {
            await anyServer().admin("member", "remove", name, "--yes", orFind: "no member is named")
        }
    }

    private func removeInEtcd(_ lost: ServerUnit, as client: ClientProcess) async throws {
        let etcd = EtcdWireClient(client)
        let members: [GRPCConnection.Message] = try await etcd.call("Cluster/MemberList") { _ in }.all(2)
        for member: GRPCConnection.Message in members where member.text(2) == lost.name {
            try await etcd.call("Cluster/MemberRemove") { $0.write(member.number(1), as: 1) }
        }
    }

    private func removeInZooKeeper(_ lost: ServerUnit, as client: ClientProcess) async throws {
        let configuration: String = try await ZooKeeperWireClient(client).read("zookeeper/config").value
        for line: Substring in configuration.split(separator: "\n")
        where line.contains("=\(lost.machine.host):") {
            let id = String(line.dropFirst("server.".count).prefix { $0 != "=" })
            try await ZooKeeperSession(client).call(
                .reconfig, JuteRecord().int(-1).text(id).int(-1).long(.max))
        }
    }
}
