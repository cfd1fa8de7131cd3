import ChubbyProtocol
import ProtobufWire

/// What a handle says of itself. The client holds it with check digits, so any later master can believe it (Burrows 2006, 2.6).
struct HandleGrant: CodedMessage {
    var session: UInt64 = 0
    var number: UInt64 = 0
    /// Of the master that made it.
    var epoch: UInt64 = 0
    var path = CellPath(bytes: [])
    var instance: Int64 = 0
    var rights = HandleRights()
    var events = HandleEvents()
    var lockDelayMillis: UInt64 = 0

    var id: HandleID { HandleID(session: session, number: number) }

    mutating func fields(_ coder: inout some FieldCoder) {
        coder.code(1, "session", &session)
        coder.code(2, "number", &number)
        coder.code(3, "epoch", &epoch)
        coder.code(4, "path", &path)
        coder.code(5, "instance", &instance)
        coder.code(6, "rights", &rights)
        coder.code(7, "events", &events)
        coder.code(8, "lockDelayMillis", &lockDelayMillis)
    }

    func sealed(by key: CellKey) -> [UInt8] {
        let bytes = encoded
        return bytes + key.digest(of: bytes[...]).cellKey
    }

    /// Nil where the check digits are wrong.
    static func opened(_ sealed: [UInt8], by key: CellKey) -> HandleGrant? {
        let bytes = sealed.dropLast(8)
        guard bytes.count > 8, sealed.suffix(8).elementsEqual(key.digest(of: bytes).cellKey) else {
            return nil
        }
        return try? HandleGrant(decoding: bytes)
    }
}

extension CellPath {
    /// The path that a handle claims to be for. Its check digits are not verified, so use it only for statistics.
    package init?(unverifiedHandle sealed: [UInt8]) {
        guard sealed.count > 8, let grant: HandleGrant = try? HandleGrant(decoding: sealed.dropLast(8)) else {
            return nil
        }
        self = grant.path
    }
}

/// The handles that are open at this master.
struct HandleTable: Sendable {
    static let mostOfSession = 20_000

    struct Handle {
        let grant: HandleGrant
        /// The highest number of a call about its lock.
        var lastLockCall: UInt64 = 0
        var releasesUnderWay = 0
    }

    private var handles = SortedChunks<HandleID, Handle>()
    private var counts = SortedChunks<UInt64, Int>()
    private var byPath = SortedPairs<CellPath, HandleID>()
    /// Handles of earlier epochs that were closed in this one, which a late call must not recreate.
    private var closed = SortedPairs<UInt64, UInt64>()
    private var lastChosen: UInt64 = 0

    subscript(id: HandleID) -> Handle? { handles[id] }

    func count(of session: UInt64) -> Int { counts[session] ?? 0 }

    /// Those that are open on this instance of the node.
    func grants(on path: CellPath, instance: Int64) -> [HandleGrant] {
        byPath.all(of: path).compactMap { handles[$0]?.grant }.filter { $0.instance == instance }
    }

    /// A number for a client that names none: its top bit is set, and it has the epoch in it.
    mutating func chooseNumber(in epoch: UInt64) -> UInt64 {
        lastChosen += 1
        return 1 << 63 | epoch << 40 | lastChosen
    }

    /// Opening it again changes nothing, so a client may repeat the call.
    mutating func open(_ grant: HandleGrant) throws(CellRefusal) {
        if let open = handles[grant.id]?.grant {
            guard open.path == grant.path else {
                throw CellRefusal(.invalid, "the handle's number is in use")
            }
            if open != grant { handles[grant.id] = Handle(grant: grant) }
            return
        }
        let count = count(of: grant.session)
        guard count < Self.mostOfSession else {
            throw CellRefusal(.overLimit, "a session has at most \(Self.mostOfSession) handles")
        }
        (handles[grant.id], counts[grant.session]) = (Handle(grant: grant), count + 1)
        byPath.insert(grant.path, grant.id)
    }

    /// Makes sure that a handle in use is open. One of an earlier epoch is recreated.
    mutating func use(_ grant: HandleGrant, in epoch: UInt64) throws(CellRefusal) {
        guard handles[grant.id]?.grant.path != grant.path else { return }
        guard grant.epoch < epoch, !closed.contains(grant.session, grant.number) else { throw .handleClosed }
        try open(grant)
    }

    mutating func change(_ id: HandleID, _ body: (inout Handle) -> Void) { handles.change(id, body) }

    /// Returns its path, if it was open here.
    mutating func close(_ id: HandleID, in epoch: UInt64) -> CellPath? {
        let grant = remove(id)
        // Before a second epoch there is nothing to recreate.
        if grant?.epoch != epoch, epoch > 1 { closed.insert(id.session, id.number) }
        return grant?.path
    }

    mutating func closeAll(of session: UInt64) -> [(HandleID, CellPath)] {
        _ = closed.removeAll(of: session)
        var ids: [HandleID] = []
        let isReached = { (id: HandleID) in id.session >= session }
        handles.visit(from: isReached) { id, _ in
            if id.session == session { ids.append(id) }
            return id.session == session
        }
        return ids.compactMap { id in remove(id).map { (id, $0.path) } }
    }

    private mutating func remove(_ id: HandleID) -> HandleGrant? {
        guard let grant = handles.remove(id)?.grant else { return nil }
        byPath.remove(grant.path, id)
        counts[id.session] = counts[id.session].flatMap { $0 > 1 ? $0 - 1 : nil }
        return grant
    }
}
