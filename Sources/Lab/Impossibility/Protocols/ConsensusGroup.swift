import Automata
import Consensus
import Paxos

/// Processes that agree on one bit, in the model of Fischer, Lynch and Paterson (Impossibility of Distributed Consensus
/// with One Faulty Process, JACM 32(2), 1985): they do nothing but take a message and send some, and of the messages on
/// their way any may be next.
struct ConsensusGroup<Process: BinaryConsensus>: Sendable {
    /// Before they begin.
    let processes: [Process]
    /// How many of them have an input: the first so many.
    let inputs: Int

    init(_ processes: [Process], inputs: Int? = nil) {
        self.processes = processes
        self.inputs = inputs ?? processes.count
    }

    /// Everybody begins.
    func start(_ inputs: [Bool]) -> (states: [Process], sent: [Envelope<Process.Message>]) {
        var states = processes
        var sent: [Envelope<Process.Message>] = []
        for index in inputs.indices {
            sent += states[index].take(.requested(Process.proposal(inputs[index]))).sent
        }
        return (states, sent)
    }

    /// Every way in which the process can take the message.
    func receive(
        _ envelope: Envelope<Process.Message>, _ state: Process
    ) -> [(state: Process, sent: [Envelope<Process.Message>])] {
        var state = state
        let (sent, answers) = state.take(envelope)
        guard !answers.isEmpty else { return [(state, sent)] }
        return answers.map { answer in
            var answered = state
            let more = answered.take(.requested(answer)).sent
            return (answered, sent + more)
        }
    }
}

extension ConsensusGroup<SynodProcess> {
    /// `ballots`: how many each of the first processes may begin, so that there are finitely many configurations; the
    /// others only accept.
    static func paxos(processes: Int, ballots: [Int]) -> Self {
        let configuration = Configuration(voters: (0..<processes).map { ProcessID(index: $0) })
        return Self(
            configuration.voters.enumerated().map { index, name in
                SynodProcess(
                    process: name, configuration: configuration,
                    ballotLimit: index < ballots.count ? ballots[index] : 0)
            }, inputs: ballots.count)
    }
}

extension ConsensusGroup<BenOr> {
    static func benOr(processes: Int, crashes: Int, rounds: UInt32 = .max) -> Self {
        let names = (0..<processes).map { ProcessID(index: $0) }
        return Self(
            names.map { BenOr(process: $0, processes: names, crashes: crashes, roundLimit: rounds) })
    }
}

extension ConsensusGroup<Voting> {
    static func voting(processes: Int, quorum: Int) -> Self {
        Self((0..<processes).map { Voting(ProcessID(index: $0), processes: processes, quorum: quorum) })
    }
}
