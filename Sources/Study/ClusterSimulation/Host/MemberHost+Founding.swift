import Automata
import Member
import Paxos
import Replica
import Simulation

/// The production `Founding` of one member.
struct MemberFounding {
    var automaton: Founding
    /// Processes that may have joined later. They know the formation when all first voters have left.
    let laterMembers: [ProcessID]

    init(_ identity: MemberIdentity, _ settings: MemberHost.Settings, nonce: UInt64) {
        let (process, first) = (settings.replica.process, settings.first)
        var own = Founding.Settings(
            process: process, disk: identity.disk, members: first.voters, nonce: nonce)
        own.interval = settings.replica.heartbeatInterval
        own.isNew = first.isVoter(process)
        (own.learners, own.quorums) = (first.learners, first.quorums)
        automaton = Founding(settings: own, formation: identity.formation)
        laterMembers = settings.processes.filter { $0 != process && !first.isVoter($0) }
    }
}

// Members agree on how their cluster began before any of them votes.
extension MemberHost {
    mutating func onFormationMessage(_ bytes: [UInt8], from sender: ProcessID, _ outputs: inout [Output]) {
        guard let message = try? bytes.withUnsafeBytes({ try FormationMessage(decoding: $0) }) else {
            preconditionFailure("\(settings.replica.process) cannot read \(bytes) from \(sender)")
        }
        stepFounding(.received(message, from: sender), &outputs)
    }

    mutating func stepFounding(_ input: Founding.Input, _ outputs: inout [Output]) {
        var wanted: [Founding.Output] = []
        founding?.automaton.step(input, at: now, into: &wanted)
        for want in wanted {
            switch want {
            case .send(let message, let process): send(message, to: process, &outputs)
            case .setTimer(let range):
                outputs.append(.setTimer(.founding, after: range))
                for process in founding!.laterMembers {
                    send(.question(disk: identity.disk), to: process, &outputs)
                }
            case .record: recordFormation(&outputs)
            case .begin(let formation):
                outputs.append(.report(.began(formation)))
                tell(.formed(formation.configuration), &outputs)
            }
        }
    }

    private func send(_ message: FormationMessage, to process: ProcessID, _ outputs: inout [Output]) {
        var bytes: [UInt8] = []
        message.encode(into: &bytes)
        outputs.append(.send(.formation(bytes), to: process, after: .none))
    }
}
