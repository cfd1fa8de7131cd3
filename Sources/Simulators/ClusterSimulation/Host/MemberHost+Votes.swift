import Automata
import Member
import Paxos
import Replica
import Simulation

// The host's part in noticing forgotten votes.
extension MemberHost {
    /// As in the server, what a member remembers reaches its disk up to this much later.
    private static let storingInterval: TimeSpan = .seconds(1)

    func recoverVotes(_ own: Replica.Settings, _ durable: inout ReplicaDurableState) -> VoteMemory {
        let files: VoteFiles.Files = settings.voteFiles?[identity.disk] ?? VoteFiles.Files()
        return VoteMemory(
            stored: files.record, settings: own, run: lastNumber, isCopy: files.isCopy, recovered: &durable)
    }

    mutating func storeVotes() {
        guard nextVoteStoring <= now, let files: VoteFiles = settings.voteFiles,
            let memory: VoteMemory = member?.voteMemory
        else { return }
        nextVoteStoring = now + Self.storingInterval
        files[identity.disk] = VoteFiles.Files(record: memory.record, isCopy: memory.isUnconfirmedCopy)
    }

    mutating func onVoteReport(_ bytes: [UInt8], from sender: ProcessID, _ outputs: inout [Output]) {
        guard var report = try? bytes.withUnsafeBytes({ try VoteReport(decoding: $0) }) else {
            preconditionFailure("\(settings.replica.process) cannot read \(bytes) from \(sender)")
        }
        // The marks would stop some flawed members before a checker sees the flaw.
        if settings.voteFiles == nil { report.position = nil }
        tell(.received(.votes(report), from: sender), &outputs)
    }
}
