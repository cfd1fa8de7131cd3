import Automata
import Member
import Paxos
import Replica
import Simulation

/// The production `MembershipWatch` of one member, and its latest outputs.
struct MemberPlace {
    var watch: MembershipWatch
    var roster = Roster()
    var links: [ProcessID] = []
    /// Processes that may have joined later. They know the formation when all first voters have left.
    let laterMembers: [ProcessID]

    init(_ identity: MemberIdentity, _ settings: MemberHost.Settings, nonce: UInt64) {
        let (process, first) = (settings.replica.process, settings.first)
        var own = Founding.Settings(
            process: process, disk: identity.disk, members: first.voters, nonce: nonce)
        own.interval = settings.replica.heartbeatInterval
        own.isNew = first.isVoter(process)
        (own.learners, own.quorums) = (first.learners, first.quorums)
        // Members that do not found their cluster know its formation from the start.
        let formation = settings.founds ? identity.formation : Formation(nonce: 0, founders: [])
        let members = (first.voters + first.learners).map { Roster.Entry(id: $0, name: "", peerURLs: []) }
        watch = MembershipWatch(
            .init(clusterID: 1, firstMembers: members, electionTimeout: settings.replica.electionTimeout),
            founding: Founding(settings: own, formation: formation), at: .zero)
        laterMembers = settings.processes.filter { $0 != process && !first.isVoter($0) }
    }
}

// Carries out what `MembershipWatch` decides. The network carries messages with or without a link, and a
// member that a roster names as removed goes on, so that the judges also see what it would do if it were
// not told.
extension MemberHost {
    mutating func onFormationMessage(_ bytes: [UInt8], from sender: ProcessID, _ outputs: inout [Output]) {
        guard let message = try? bytes.withUnsafeBytes({ try FormationMessage(decoding: $0) }) else {
            preconditionFailure("\(settings.replica.process) cannot read \(bytes) from \(sender)")
        }
        watchPlace(.formation(message, from: sender), &outputs)
    }

    mutating func watchPlace(_ input: MembershipWatch.Input, _ outputs: inout [Output]) {
        var wanted: [MembershipWatch.Output] = []
        place.watch.step(input, of: member!, at: now, into: &wanted)
        for want in wanted {
            switch want {
            case .send(let message, let process): send(message, to: process, &outputs)
            case .setTimer(let range):
                outputs.append(.setTimer(.founding, after: range))
                for process in place.laterMembers {
                    send(.question(disk: identity.disk), to: process, &outputs)
                }
            case .record: recordFormation(&outputs)
            case .begin(let formation, _):
                outputs.append(.report(.began(formation)))
                tell(.formed(formation.configuration), &outputs)
            case .publish(_, let roster): place.roster = roster
            case .link(let known, _): place.links = known.map(\.id).filter { $0 != settings.replica.process }
            case .askForRoster: outputs.append(.report(.asksForRoster(place.links)))
            case .endAsRemoved: outputs.append(.report(.toldRemoved))
            case .report: break
            }
        }
    }

    private func send(_ message: FormationMessage, to process: ProcessID, _ outputs: inout [Output]) {
        var bytes: [UInt8] = []
        message.encode(into: &bytes)
        outputs.append(.send(.formation(bytes), to: process, after: .none))
    }
}
