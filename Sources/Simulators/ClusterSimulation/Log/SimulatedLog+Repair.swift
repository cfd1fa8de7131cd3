import Automata
import Coordination
import Member
import Paxos
import Replica
import Simulation
import WriteAheadLog

/// Damage in the WAL that no peer and no other store can repair.
private struct WriteAheadLogRefusal: Error, CustomStringConvertible {
    let description: String
}

/// Opens a simulated WAL as the server does: a damaged one is first replaced by its readable records.
extension SimulatedLog {
    /// The open WAL, its records, and whether it was replaced.
    typealias Recovered = (log: SimulatedLog, records: [ReplicaRecord], wasReplaced: Bool)

    static func recover(
        _ files: SimulatedFiles, _ settings: MemberHost.Settings, stored: ReplicaDurableState
    ) throws -> Recovered {
        func open(isStrict: Bool, wasReplaced: Bool) throws -> Recovered {
            var records: [ReplicaRecord] = []
            let log = try SimulatedLog(
                files, segmentBytes: settings.segmentBytes, keepsUnreadableLastWrite: isStrict
            ) { records.append($0) }
            return (log, records, wasReplaced)
        }
        do {
            return try open(isStrict: true, wasReplaced: false)
        } catch let error as WriteAheadLogError where error.code == .damaged {
            let options: WriteAheadLog.Options = options(files, segmentBytes: settings.segmentBytes)
            var repair = LogRepair(storedUpTo: stored.storedUpTo, stored.configuration)
            try WriteAheadLog.salvage(SimulatedLogDirectory.path, options: options) { bytes in
                try repair.absorb(ReplicaRecord(decoding: bytes))
            } gap: {
                repair.noteGap(
                    records: $0.records, bytes: $0.bytes, wasFsynced: $0.wasFsynced,
                    isLastWrite: $0.isLastWrite)
            }
            switch repair.finish(process: settings.replica.process, incarnationFloor: settings.startTime) {
            case .discardLastWrite: return try open(isStrict: false, wasReplaced: false)
            case .refuse(let reason):
                throw WriteAheadLogRefusal(description: "the WAL cannot be repaired: \(reason)")
            case .replace(let records):
                try WriteAheadLog.replace(
                    SimulatedLogDirectory.path, options: options, with: records.map(\.encoded))
                return try open(isStrict: false, wasReplaced: true)
            }
        }
    }

    /// Recovers the WAL beside the store that is in `files`, without starting a member.
    static func recover(_ files: SimulatedFiles, _ settings: MemberHost.Settings) throws -> Recovered {
        let store: SimulatedStore? = try SimulatedStore.found(on: files, settings.keeper)
        let applied: AppliedState? = try store?.layers.read { try AppliedState(from: $0) }
        var configuration: Configuration = settings.first
        if let applied, !applied.configuration.isEmpty {
            configuration = try ConfigurationCodec.decode(applied.configuration)
        }
        var stored: ReplicaDurableState = .init(storedUpTo: Slot(applied?.slot ?? 0), configuration)
        let recovered: Recovered = try recover(files, settings, stored: stored)
        for record: ReplicaRecord in recovered.records { try stored.absorb(record) }
        return recovered
    }
}
