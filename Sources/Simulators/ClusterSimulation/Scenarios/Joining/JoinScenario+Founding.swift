import Automata
import Member
import Paxos
import Replica
import Simulation

// The servers that have committed to the same initial members form their cluster.
extension JoinScenario {
    func beginAsMember(_ server: JoinServer) throws {
        let directory: JoinServer.Directory = server.directory
        guard let (cluster, id): (JoinServer.ClusterID, ProcessID) = directory.identity else { return }
        var settings = Founding.Settings(
            process: id, disk: directory.disk, members: cluster.urls.map(initialID),
            nonce: newNonce(isDeliberate: false))
        settings.stampedAt = scheduler.now
        server.process?.founding = Founding(settings: settings, formation: directory.cluster?.formation)
        if directory.cluster != nil { try beginServing(server) }
        try step(server, .start, causedAt: scheduler.now)
    }

    /// - Parameter causedAt: When the message was sent, if the input is one.
    private func step(_ server: JoinServer, _ input: Founding.Input, causedAt: Instant) throws {
        var outputs: [Founding.Output] = []
        server.process?.founding?.step(input, at: scheduler.now, into: &outputs)
        for output: Founding.Output in outputs {
            try check(output, of: server, causedAt: causedAt)
            switch output {
            case .send(let message, let receiver): send(message, from: server, to: receiver)
            case .setTimer(let range):
                after(scheduler.random.span(in: range), at: server) { [self] in
                    try step(server, .timerFired, causedAt: scheduler.now)
                }
            case .record(let formation): record(formation, at: server)
            case .begin: try beginServing(server)
            }
        }
    }

    private func send(_ message: FormationMessage, from server: JoinServer, to id: ProcessID) {
        guard let (cluster, sender): (JoinServer.ClusterID, ProcessID) = server.directory.identity,
            let receiver: JoinServer = servers.first(where: { initialID(at: $0.url) == id }),
            receiver.side == server.side
        else { return }
        let sentAt: Instant = scheduler.now
        scheduler.transmit { [self] in
            guard receiver.process != nil, receiver.directory.identity?.cluster == cluster else { return }
            scheduler.note("\(receiver) receives \(message) from \(sender)")
            if case .empty(let disk, _) = message {
                receiver.process?.emptyAnswers.append((disk, sentAt, scheduler.now))
            }
            try step(receiver, .received(message, from: sender), causedAt: sentAt)
        }
    }

    private func record(_ formation: Formation, at server: JoinServer) {
        if !clusters.contains(where: { $0.formation == formation }) {
            let members: [Roster.Entry] = server.directory.initialMembers.map {
                Roster.Entry(id: initialID(at: $0.peerURLs[0]), name: $0.name, peerURLs: $0.peerURLs)
            }
            clusters.append(ModelCluster(formation, members: members, at: scheduler.now))
            scheduler.statistics[.bootstraps] += 1
        }
        server.process?.isWritingFormation = true
        after(scheduler.span(upTo: 100), at: server) { [self] in
            scheduler.note("\(server) has recorded the formation \(formation.nonce)")
            server.directory.cluster = clusters.first { $0.formation == formation }
            try checkForSecondCluster()
            try step(server, .recorded, causedAt: scheduler.now)
            disturbFormation(at: server)
        }
    }
}
