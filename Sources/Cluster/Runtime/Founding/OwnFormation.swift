import Automata
import Paxos
import Replica
import Synchronization
import WriteAheadLog

/// What this process knows of how its cluster began, for every thread that meets others: greetings carry it, and
/// questions about it are answered from here.
final class OwnFormation: Sendable {
    private struct State {
        var disk: DiskID?
        var formation: Formation?
        var isRecording = false
    }

    /// `nil` in a directory that was made before disks had names.
    var disk: DiskID? { state.withLock { $0.disk } }
    private let state: Mutex<State>

    init(disk: DiskID?, formation: Formation?) {
        state = Mutex(State(disk: disk, formation: formation))
    }

    /// As the directory, which has an owner, says.
    convenience init(recordedIn directory: DataDirectory, _ found: DirectoryInventory) {
        let owner = directory.identity!
        let isUnnamed = found.hasTakenPartUnnamed
        self.init(
            disk: isUnnamed ? nil : DiskID(owner.disk),
            formation: isUnnamed ? .unrecorded : owner.formation.map { Formation($0) })
    }

    /// Known, and durable.
    var known: Formation? { state.withLock { $0.isRecording ? nil : $0.formation } }

    /// From now on this process says no more that it knows of none.
    func beginRecording(_ formation: Formation) {
        state.withLock { $0 = State(disk: $0.disk, formation: formation, isRecording: true) }
    }

    func endRecording() { state.withLock { $0.isRecording = false } }

    /// Gives the directory a new disk ID, durably. To Paxos the member is then another acceptor, which has no vote until a
    /// configuration names it. A replica that was created with the old ID must not go on.
    func replaceDisk(in directory: DataDirectory) throws {
        // In a directory of the first format, only the lack of an ID says that the cluster is formed.
        if directory.identity?.formation == nil, let known {
            try directory.record(DataDirectory.Formation(known))
        }
        let new = DiskID(.random(in: 1 ... .max))
        try directory.name(disk: new.rawValue)
        state.withLock { $0.disk = new }
        // A copy has no votes to miss any more.
        DirectoryOrigin.record(in: directory)
    }

    /// `nil` while there is nothing to be said for certain.
    func answer(to asking: DiskID) -> FormationMessage? {
        let state = state.withLock { $0 }
        return Founding.answer(
            to: asking, own: disk ?? DiskID(0), formation: state.formation, isRecording: state.isRecording)
    }
}

extension DataDirectory.Formation {
    init(_ formation: Formation) {
        self.init(
            nonce: formation.nonce,
            founders: formation.founders.map { .init(member: $0.process.rawValue, disk: $0.disk.rawValue) },
            learners: formation.configuration.learners.map(\.rawValue))
    }
}

extension Formation {
    init(_ recorded: DataDirectory.Formation) {
        self.init(
            nonce: recorded.nonce,
            founders: recorded.founders.map { .init(ProcessID($0.member), DiskID($0.disk)) },
            learners: recorded.learners.map { ProcessID($0) })
    }

    /// The same on all members; 0 if the nonce has no `FormationStamp`.
    var unixMilliseconds: Int64 { FormationStamp(nonce: nonce)?.unixMilliseconds ?? 0 }

    /// Of every cluster that was formed before formations were written down.
    static let unrecorded = Formation(nonce: 0, founders: [])
}
