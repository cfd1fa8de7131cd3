import Automata
import Coordination
import NIOCore

// A client changes who the members are.
extension ClientConnection {
    /// Of what is asked for the change; see `attachment`.
    static let reconfiguration = UInt32.max - 2

    /// Nil where the answer comes later: until then nothing that the client has asked behind it begins.
    func reconfigure(_ wanted: Reconfiguration, in view: TreeView, _ number: UInt32) throws -> ZooKeeperReply?
    {
        guard endpoint.settings.allowsReconfiguration else { return .refused(.reconfigurationDisabled) }
        let status = endpoint.server.service.status
        // As at Apache's: who stands alone has no address at which others could reach it.
        guard status.isEnsemble(file: endpoint.settings.servers) else { return .refused(.unimplemented) }
        let node = try view.node(at: ClusterConfiguration.path)
        do throws(ZooKeeperError) {
            let plan = try plan(wanted, status, node)
            guard mayReconfigure(under: node?.access ?? []) else {
                auditReconfiguration(.refused(.noAuthority))
                return .refused(.noAuthority)
            }
            // A client that hears nothing for longer takes its connection for dead.
            let run = ReconfigurationRun(
                plan, from: status.configurationEpoch, until: TrafficRecord.clock + sessionTimeout / 3)
            reconfiguring = (wanted, run, number)
            carryOut(run.next)
            return nil
        } catch { return .refused(error) }
    }

    private func plan(
        _ wanted: Reconfiguration, _ status: ServiceStatus, _ node: TreeNode?
    ) throws(ZooKeeperError) -> ReconfigurationPlan {
        try ReconfigurationPlan(
            wanted, from: ClusterConfiguration(status, node, file: endpoint.settings.servers), status,
            allowsSingleVoter: endpoint.settings.allowsSingleVoter
        ) {
            UInt64.random(in: 1 ... .max)
        }
    }

    /// Two clients may change the members at once: what was planned for others than there are now is planned anew, or
    /// refused where the client has named the configuration that it means.
    private func planAgain(_ status: ServiceStatus) {
        guard let wanted = reconfiguring?.wanted else { return }
        guard wanted.version == nil else { return settle(refusing: .badVersion) }
        do {
            let node = try endpoint.server.service.read {
                try TreeReader($0).node(at: ClusterConfiguration.path)
            }
            reconfiguring?.run.begin(try plan(wanted, status, node), from: status.configurationEpoch)
            carryOut(reconfiguring!.run.next)
        } catch let error as ZooKeeperError {
            settle(refusing: error)
        } catch {
            endpoint.note(failedReading: error)
            end()
        }
    }

    func onReconfigurationAnswer(_ answer: Result<ServiceAnswer, ServiceError>) {
        var error: ServiceError?
        if case .failure(let failure) = answer { error = failure }
        guard let action = reconfiguring?.run.onAnswer(error, at: TrafficRecord.clock) else { return }
        carryOut(action)
    }

    private func carryOut(_ action: ReconfigurationRun.Action) {
        switch action {
        case .ask(.change(let change)):
            let status = endpoint.server.service.status
            let epoch = reconfiguring?.run.epoch ?? 0
            guard status.configurationEpoch <= epoch else { return planAgain(status) }
            // This process may have yet to hear of the last step, and of whom it has taken in.
            var isReady = status.configurationEpoch == epoch
            if case .promote(let id) = change { isReady = isReady && status.isPresent(id.rawValue) }
            guard isReady else { return onReconfigurationAnswer(.failure(.unsuitableChange)) }
            ask(.changeMembers(change))
        case .ask(.publish(let id, let server)):
            let isTaken = endpoint.server.service.status.members.contains {
                $0.id != id && server.isAt($0.peerURLs)
            }
            // Another client has taken the same server in meanwhile. The place that it has twice goes with the next change.
            guard !isTaken else { return settle(refusing: .reconfigurationInProgress) }
            let urls: [String] = server.peerURLs.map {
                endpoint.settings.peersUseTLS ? $0.replacing("http://", with: "https://") : $0
            }
            let command = LedgerCommand.publishMember(
                id: id, name: "server.\(server.number)", peerURLs: urls, clientURLs: [])
            ask(.command(command.command))
        case .ask(.discard(let id)):
            let member = endpoint.server.service.status.members.first { $0.id == id }
            guard member?.peerURLs.isEmpty == true else {
                if let action = reconfiguring?.run.skip() { carryOut(action) }
                return
            }
            ask(.changeMembers(.remove(ProcessID(id))))
        case .ask(.configure(let lines)):
            ask(.command(TreeCommand.configure(lines, at: endpoint.wallTime).command))
        case .askLater:
            let waiting = NIOLoopBound(self, eventLoop: endpoint.eventLoop)
            endpoint.eventLoop.scheduleTask(in: .milliseconds(100)) {
                let connection = waiting.value
                guard !connection.hasEnded, let action = connection.reconfiguring?.run.next else { return }
                connection.carryOut(action)
                connection.endpoint.flush()
            }
        case .finish:
            do {
                let (node, revision) = try endpoint.configuration()
                settle(.data(node.data, node.stat), revision: revision)
            } catch {
                endpoint.note(failedReading: error)
                end()
            }
        case .refuse(let error): settle(refusing: error)
        case .giveUp: end()
        }
    }

    private func ask(_ request: ServiceRequest) { endpoint.submit(request, for: self, Self.reconfiguration) }

    /// The cause may be another client's reconfiguration, so the watch event of that change comes first.
    private func settle(refusing error: ZooKeeperError) {
        if let revision = appliedTreeRevision() { settle(.refused(error), revision: revision) }
    }

    private func settle(_ reply: ZooKeeperReply, revision: Int64) {
        guard let number = reconfiguring?.number else { return }
        reconfiguring = nil
        auditReconfiguration(reply)
        requests.answer(number, reply, revision: revision)
        advance()
    }
}

extension ZooKeeperEndpoint {
    /// The configuration's node as clients see it, and the revision of the tree that it was read at.
    func configuration() throws -> (node: TreeNode, revision: Int64) {
        try server.service.read { reader in
            let tree = TreeReader(reader)
            guard var node = try tree.node(at: ClusterConfiguration.path) else {
                throw StoreError(.damaged, "the znode /zookeeper/config is missing")
            }
            complete(&node, at: ClusterConfiguration.path)
            return (node, try tree.revision())
        }
    }
}
