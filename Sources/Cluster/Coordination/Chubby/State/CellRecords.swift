import Automata
import ChubbyProtocol
import ProtobufWire

/// What an operator says of a cell. Each master writes its own into the log, so that all members judge by the same.
package struct CellRules: CodedMessage {
    package var name = "local"
    /// Passes every access list; empty for nobody.
    package var administrator = ""
    /// For the nodes that one principal has created; 0 for no limit.
    package var mostNodes: UInt64 = 100_000
    package var mostBytes: UInt64 = 256 << 20

    package init() {}

    package mutating func fields(_ coder: inout some FieldCoder) {
        coder.code(1, "name", &name)
        coder.code(2, "administrator", &administrator)
        coder.code(3, "mostNodes", &mostNodes)
        coder.code(4, "mostBytes", &mostBytes)
    }
}

/// What the cell remembers beside its tables.
struct CellState: CodedMessage {
    /// One more for each master; 0 before the first.
    var epoch: UInt64 = 0
    var isWanted = false
    /// The master of that epoch, and where clients reach it.
    var member: UInt64 = 0
    var master = ""
    var key = CellKey()
    var rules = CellRules()
    /// No lease that still runs was granted for longer. The next master gives every session this much.
    var longestLeaseMillis: UInt64 = 0
    var lastSession: UInt64 = 0
    var sessions: UInt64 = 0
    var lastDelay: UInt64 = 0
    var window = HistoryWindow()

    init() {}

    init(from reader: any OrderedReader) throws {
        self = try CellTable.state.record([], in: reader) ?? CellState()
    }

    mutating func fields(_ coder: inout some FieldCoder) {
        coder.code(1, "epoch", &epoch)
        coder.code(2, "master", &master)
        coder.code(3, "key", &key)
        var stated: CellRules? = rules
        coder.code(4, "rules", &stated)
        rules = stated ?? CellRules()
        coder.code(5, "longestLeaseMillis", &longestLeaseMillis)
        coder.code(6, "lastSession", &lastSession)
        coder.code(7, "sessions", &sessions)
        coder.code(8, "lastDelay", &lastDelay)
        coder.code(9, "floor", &window.floor)
        coder.code(10, "mark", &window.mark)
        coder.code(11, "bytes", &window.bytes)
        coder.code(12, "isWanted", &isWanted)
        coder.code(13, "member", &member)
    }
}

struct CellNode: CodedMessage {
    var stat = CellStat()
    /// The principal that created it, against whose quota it counts.
    var owner = ""

    mutating func fields(_ coder: inout some FieldCoder) {
        coder.code(1, "stat", &stat)
        coder.code(2, "owner", &owner)
    }
}

struct CellSessionRecord: CodedMessage {
    var principal = ""
    var keepsWhenIdle = false
    /// Of the session's last write, with what came of it: the answer to that write when it is sent again.
    var lastNumber: UInt64 = 0
    var lastCreates = false
    var lastStat: CellStat?
    var lastRefusalKind: UInt64 = 0
    var lastRefusal = ""

    /// What came of the write with this number, if the session has got that far. No other write passes for a
    /// creation, as the creator of a node gets a handle whatever the access lists say.
    func outcome(of number: UInt64, creates: Bool) -> CellOutcome? {
        guard number != 0, number <= lastNumber else { return nil }
        guard number == lastNumber, creates == lastCreates else { return .refused(.overtaken) }
        return CellRefusal.Kind(rawValue: lastRefusalKind).map { .refused(CellRefusal($0, lastRefusal)) }
            ?? .repeated(lastStat)
    }

    mutating func fields(_ coder: inout some FieldCoder) {
        coder.code(1, "principal", &principal)
        coder.code(2, "keepsWhenIdle", &keepsWhenIdle)
        coder.code(3, "lastNumber", &lastNumber)
        coder.code(4, "lastStat", &lastStat)
        coder.code(5, "lastRefusalKind", &lastRefusalKind)
        coder.code(6, "lastRefusal", &lastRefusal)
        coder.code(7, "lastCreates", &lastCreates)
    }
}

/// A handle among those of all sessions.
package struct HandleID: Hashable, Comparable, Sendable {
    package let session: UInt64
    package let number: UInt64

    package init(session: UInt64, number: UInt64) { (self.session, self.number) = (session, number) }

    init(tableKey key: UnsafeRawBufferPointer) throws {
        guard key.count == 16 else { throw StoreError(.damaged, "a handle is not stored as 16 bytes") }
        self.init(session: key.bigEndian(UInt64.self, at: 0), number: key.bigEndian(UInt64.self, at: 8))
    }

    var tableKey: [UInt8] { session.cellKey + number.cellKey }

    package static func < (a: HandleID, b: HandleID) -> Bool { (a.session, a.number) < (b.session, b.number) }
}

extension UInt64 {
    var cellKey: [UInt8] {
        var bytes: [UInt8] = []
        bytes.appendBigEndian(self)
        return bytes
    }
}

struct LockHold: CodedMessage {
    var isShared = false
    var delayMillis: UInt64 = 0

    mutating func fields(_ coder: inout some FieldCoder) {
        coder.code(1, "isShared", &isShared)
        coder.code(2, "delayMillis", &delayMillis)
    }
}

struct LockDelay: CodedMessage {
    /// Tells it from an earlier delay of the same lock.
    var number: UInt64 = 0
    var millis: UInt64 = 0

    mutating func fields(_ coder: inout some FieldCoder) {
        coder.code(1, "number", &number)
        coder.code(2, "millis", &millis)
    }
}

struct CellUsage: CodedMessage {
    var nodes: Int64 = 0
    var bytes: Int64 = 0

    mutating func fields(_ coder: inout some FieldCoder) {
        coder.code(1, "nodes", &nodes)
        coder.code(2, "bytes", &bytes)
    }
}
