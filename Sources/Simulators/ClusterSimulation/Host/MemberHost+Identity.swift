import Automata
import Coordination
import Member
import Paxos
import Replica
import Simulation

/// What a member keeps beside its log and its store: the name of its disk, and that its cluster is formed.
struct MemberIdentity {
    static let cell: UInt64 = 0

    let disk: DiskID
    /// Whether it is still to be made durable for the first time.
    let isNew: Bool
    fileprivate(set) var isFormed: Bool
    /// Durable. Nil as well in a run whose members do not found their cluster.
    fileprivate(set) var formation: Formation?
    /// Cells are written whole, and counted as the simulator does.
    fileprivate var stores: UInt64 = 0
    /// The write that names the disk, and the one that says that the cluster is formed; nil when they are done.
    fileprivate var naming: UInt64?
    fileprivate var forming: UInt64?

    init(_ found: SimulatedDisk, _ drawn: DiskID) {
        let bytes = found.cell(Self.cell)
        isNew = bytes == nil
        disk = bytes.map { DiskID($0[..<8].reversed().reduce(0) { $0 << 8 | UInt64($1) }) } ?? drawn
        isFormed = bytes.map { $0.count > 8 } ?? false
        guard let bytes, bytes.count > 9 else { return }
        formation = try? bytes[9...].withUnsafeBytes { try Formation(decoding: $0) }
        precondition(formation != nil, "the formation on disk \(disk) cannot be read")
    }

    /// Nothing is said or written before the name of the disk is durable.
    var isBeingNamed: Bool { naming != nil }

    fileprivate var bytes: [UInt8] {
        (0..<8).map { UInt8(truncatingIfNeeded: disk.rawValue >> (8 * UInt64($0))) }
    }

    /// Throws when something that was there is gone.
    func judge(_ found: SimulatedDisk, hasLog: Bool) throws(ReplicaRecoveryError) {
        let inventory = Inventory(
            hasIdentity: !isNew, isFormed: isFormed, hasLog: hasLog,
            hasStore: SimulatedStore.isPresent(on: found.cachedFiles))
        if let loss = inventory.loss { throw ReplicaRecoveryError("the \(loss) is gone") }
    }
}

// A disk gets its name, then its log, then the formation of its cluster, each durable before the next.
extension MemberHost {
    var firstConfiguration: Configuration { identity.formation?.configuration ?? settings.first }

    mutating func nameDisk(_ outputs: inout [Output]) {
        identity.stores += 1
        identity.naming = identity.stores
        outputs.append(.store(identity.bytes, cell: MemberIdentity.cell))
    }

    mutating func whileNamed(_ input: Input, _ outputs: inout [Output]) {
        switch input {
        case .stored(let store):
            onIdentityStored(store.rawValue, &outputs)
            endTurn(&outputs)
        case .requested(.client(_, let client)), .requested(.change(_, let client)):
            answer(client, .failure(.noLeader), &outputs)
        case .requested(.together(let requests)):
            for request in requests { whileNamed(.requested(request), &outputs) }
        case .requested(.capacity(let bytes)): store.leave(bytes)
        case .requested(.stop): outputs.append(.end)
        case .start, .received, .timerFired, .durable, .filesTurn, .absent, .requested(.roster),
            .requested(.obstruct), .requested(.connected):
            break
        }
    }

    mutating func onIdentityStored(_ number: UInt64, _ outputs: inout [Output]) {
        if let first = identity.naming, first <= number {
            identity.naming = nil
            do {
                if log == nil { log = try SimulatedLog(files, segmentBytes: settings.segmentBytes) { _ in } }
            } catch {
                return outputs.append(.end)
            }
            begin(&outputs)
        }
        if let formed = identity.forming, formed <= number {
            identity.forming = nil
            identity.isFormed = true
            guard settings.founds else { return tell(.formed(settings.first), &outputs) }
            identity.formation = place.watch.founding.formation
            watchPlace(.recorded, &outputs)
        }
    }

    /// A formation says that there is a log, so there must be one before.
    mutating func recordFormation(_ outputs: inout [Output]) {
        guard !identity.isFormed, identity.forming == nil, log?.isDurable(RecordNumber(1)) == true else {
            return
        }
        var bytes = identity.bytes + [1]
        if settings.founds {
            guard let formation = place.watch.founding.formation else { return }
            formation.encode(into: &bytes)
        }
        identity.stores += 1
        identity.forming = identity.stores
        outputs.append(.store(bytes, cell: MemberIdentity.cell))
    }
}
