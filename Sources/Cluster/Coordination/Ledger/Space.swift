import Automata

/// Names a family of state on the ledger, in the log and in the store.
public struct SpaceID: RawRepresentable, Hashable, Sendable {
    public let rawValue: UInt8
    @inlinable public init(rawValue: UInt8) { self.rawValue = rawValue }

    /// The family that was there before there were others: its changes and leases stand in the store without a mark, and
    /// every member knows it.
    public static let unmarked = SpaceID(rawValue: 1)
}

/// One family's state machine on the `Ledger`: what its commands do to the store, within what all families share.
///
/// Deterministic: the same commands in the same order give every member the same store, outcomes and consequences.
/// The value itself is small and restored from the store.
public protocol Space: Sendable {
    associatedtype Command: SpaceCommand
    associatedtype Outcome: SpaceOutcome

    static var id: SpaceID { get }
    /// Counters of what its commands did: every `SpaceOutcome.operation`.
    static var operations: [String] { get }
    /// How its tables are laid out: 1 unless it says otherwise. A checkpoint names it, so that a program that knows
    /// only earlier ones does not take the rows for something else.
    static var tablesVersion: UInt8 { get }
    /// The highest command version that `execute` takes: that of `Command` unless it says otherwise.
    static var latestCommandVersion: UInt8 { get }

    /// What instruments show of it.
    static var tallies: [Tally] { get }

    /// Adds all that every member must hold alike at one slot; see `StoreDigest`.
    static func digest(_ reader: any OrderedReader, into hash: inout StableHash) throws

    /// Below it the changes of the family are no longer in history; -1 while all of them are.
    static func compactRevision(in reader: any OrderedReader) throws -> Int64
    /// The command by which the past below a revision is given up; nil where clients of the family cannot read it.
    static func compaction(at revision: Int64) -> Coordination.Command?
    /// The put that a change has replaced, of a family that can tell. Asked only where the change itself does not say
    /// that there was none.
    static func replaced(by change: Change, in reader: any OrderedReader) throws -> Change?

    /// Whether the family has a say in what clients may do: it is then asked before every command.
    static var judges: Bool { get }

    /// The name of its API in flags, metrics and the server log.
    static var apiName: String { get }
    /// The state machine whose storage usage and quota include this one's: its own unless it says otherwise.
    static var account: SpaceID { get }
    /// Whether a row of its family tables counts as storage usage. Rows that clients cannot delete do not.
    /// The result must be the same for all rows of one table.
    static func countsAsUsage(rowKey: UnsafeRawBufferPointer) -> Bool
    /// Whether the stored state, as opposed to a flag, requires the clients of its API to authenticate.
    static func isAuthenticationEnabled(in reader: any OrderedReader) throws -> Bool
    /// Throws if its rows in a restored store hold a number that its commands could not use.
    static func checkRestored(_ numbers: RestoredNumbers) throws
    /// How long the leader keeps a lease beyond the time that it was granted for: not at all unless it says otherwise.
    static var gracePeriod: TimeSpan { get }
    /// Whether the read results of a command would fit into a response, if it were executed now. Every member must find the same.
    static func responseFits(_ payload: UnsafeRawBufferPointer, version: UInt8, in turn: Turn) throws -> Bool

    init(from reader: any OrderedReader) throws

    /// Why a command is not to be carried out, as far as that depends on who asks for it. `user` is nil where a client has
    /// not said who it is, and where no client has asked.
    mutating func refusal(
        of payload: UnsafeRawBufferPointer, version: UInt8, of space: SpaceID, by user: ActingUser?,
        in turn: Turn
    ) throws -> LedgerRefusal?

    /// Makes what the store lacks because an earlier version of the program has written it. Called once,
    /// before the first command; most spaces have nothing to do.
    mutating func settle(in turn: inout Turn) throws

    /// Executes one command. A refusal is an outcome, and clients see nothing changed then: at most the space has noted
    /// that the command had its turn. Throws only what the store throws, and `WorkAllowance.Spent`; the transaction is
    /// then to be rolled back and the ledger must be the copy from before.
    mutating func apply(_ command: Command, in turn: inout Turn) throws -> Outcome

    /// Executes a command as it stands in the log, unless an alarm forbids it. Every space has it as given below; it
    /// stands here so that it is compiled for each of them.
    mutating func execute(
        _ payload: UnsafeRawBufferPointer, version: UInt8, in turn: inout Turn
    ) throws -> any SpaceOutcome

    /// Takes over state from the product that a migration follows, with that product's numbers.
    mutating func applyCopy(_ payload: UnsafeRawBufferPointer, in turn: inout Turn) throws

    /// A lease is at its end; what is attached to it goes, in one revision.
    mutating func ended(_ lease: LeaseID, in turn: inout Turn) throws

    /// Physically removes up to `limit` records that nothing can read since the space was compacted at `revision`,
    /// and adds to `removed` how many have gone; false when none is left. Resumable at any point, and after a
    /// restart.
    mutating func removeCompacted(
        at revision: Int64, limit: Int, in transaction: any OrderedTransaction, removed: inout Int
    ) throws -> Bool
}

extension Space {
    public static var tablesVersion: UInt8 { 1 }
    public static var latestCommandVersion: UInt8 { Command.currentVersion }
    public static var judges: Bool { false }

    public static var apiName: String { "space-\(id.rawValue)" }
    public static var account: SpaceID { id }
    public static func countsAsUsage(rowKey: UnsafeRawBufferPointer) -> Bool { true }
    public static func isAuthenticationEnabled(in reader: any OrderedReader) throws -> Bool { false }
    public static func checkRestored(_ numbers: RestoredNumbers) throws {}
    public static var gracePeriod: TimeSpan { .zero }

    public static func responseFits(_ payload: UnsafeRawBufferPointer, version: UInt8, in turn: Turn) throws
        -> Bool
    {
        true
    }

    public static var operations: [String] { [] }
    public static var tallies: [Tally] { [] }
    public static func compactRevision(in reader: any OrderedReader) throws -> Int64 { -1 }
    public static func compaction(at revision: Int64) -> Coordination.Command? { nil }
    public static func replaced(by change: Change, in reader: any OrderedReader) throws -> Change? { nil }

    /// All tables of the family. One that has none adds nothing, so that members without it find the same.
    public static func digest(_ reader: any OrderedReader, into hash: inout StableHash) throws {
        try hash.combineRows(of: id, in: reader)
    }

    public mutating func refusal(
        of payload: UnsafeRawBufferPointer, version: UInt8, of space: SpaceID, by user: ActingUser?,
        in turn: Turn
    ) throws -> LedgerRefusal? { nil }

    public mutating func ended(_ lease: LeaseID, in turn: inout Turn) throws {}

    public mutating func removeCompacted(
        at revision: Int64, limit: Int, in transaction: any OrderedTransaction, removed: inout Int
    ) throws -> Bool { false }
}

/// A command of one family, as it stands in the log.
public protocol SpaceCommand: Hashable, Sendable {
    static var space: SpaceID { get }
    /// The version that `encoded` writes.
    static var currentVersion: UInt8 { get }

    /// Throws `CommandDecodingError`.
    init(decoding payload: UnsafeRawBufferPointer, version: UInt8) throws
    func encoded() -> [UInt8]

    /// Whether it may make the store grow, so that it is refused while there is no room.
    var takesRoom: Bool { get }
    /// How it is treated when its API has reached a storage quota.
    var storageDemand: StorageDemand { get }
}

extension SpaceCommand {
    public var storageDemand: StorageDemand { takesRoom ? .growth : .exempt }

    /// As it goes into the log.
    public var command: Command {
        Command(space: Self.space, version: Self.currentVersion, payload: encoded())
    }

    /// Throws `CommandDecodingError`.
    public init(decoding payload: [UInt8], version: UInt8) throws {
        self = try payload.withUnsafeBytes { try Self(decoding: $0, version: version) }
    }
}

/// The result of a command, or why it did nothing: equal at every member, apart from its read results.
public protocol SpaceOutcome: Sendable, Equatable {
    init(refused refusal: LedgerRefusal, revision: Int64)
    /// Which of `Space.operations` counts it; nil where none does.
    var operation: String? { get }
    /// The outcome that the command has at a member with `ResponseBudget.unwanted`.
    var withoutReadResults: Self { get }
}

extension SpaceOutcome {
    public var withoutReadResults: Self { self }
}

/// A command as it stands in the log: its space says which state machine it is for, its version how the
/// payload is encoded. A process that meets a version it does not know stops rather than guess.
public struct Command: Hashable, Sendable {
    public var space: SpaceID
    public var version: UInt8
    public var payload: [UInt8]

    public init(space: SpaceID, version: UInt8, payload: [UInt8]) {
        self.space = space
        self.version = version
        self.payload = payload
    }
}

/// A command for a space, or in a version, that this program does not know: it must stop rather than guess what the
/// other members have done.
public struct UnknownCommand: Error, Hashable, Sendable, CustomStringConvertible {
    public var space: SpaceID
    public var version: UInt8

    public init(space: SpaceID, version: UInt8) {
        self.space = space
        self.version = version
    }

    public var description: String {
        "the replicated log contains a command for state machine \(space.rawValue), version "
            + "\(version), that a later version of synod wrote: upgrade this member"
    }
}
