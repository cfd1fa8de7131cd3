/// The protocols whose configurations `lab flp valence` explores.
package enum StudiedProtocol: String, CaseIterable {
    case waitForAll = "wait-for-all"
    case waitForAllButOne = "wait-for-all-but-one"
    case paxos
    case benOr = "ben-or"

    /// Explores at most `limit` configurations from each vector of inputs, while `goesOn` returns true.
    ///
    /// - Parameters:
    ///   - ballots: for Paxos, how many ballots each proposer may start.
    ///   - rounds: for Ben-Or, how many rounds a process may run.
    package func valences(
        processes: Int, ballots: [Int], rounds: Int, limit: Int,
        goesOn: (_ inputs: String, _ configurations: Int) -> Bool
    ) -> ValenceReport {
        func report(_ group: ConsensusGroup<some BinaryConsensus>) -> ValenceReport {
            ValenceReport(group, name: rawValue, limit: limit, goesOn: goesOn)
        }
        switch self {
        case .waitForAll: return report(ConsensusGroup.voting(processes: processes, quorum: processes))
        case .waitForAllButOne:
            return report(ConsensusGroup.voting(processes: processes, quorum: processes - 1))
        case .paxos: return report(ConsensusGroup.paxos(processes: processes, ballots: ballots))
        case .benOr:
            let crashes = (processes - 1) / 2
            return report(
                ConsensusGroup.benOr(processes: processes, crashes: crashes, rounds: UInt32(rounds)))
        }
    }
}
