import ProtobufWire

/// One change of the source, as the target applies it.
package struct MigrationItem: CodedMessage {
    var space: UInt64 = 0
    /// That of an ordinary command, or 0 for a payload of `Space.applyCopy`.
    var version: UInt64 = 0
    package var payload: [UInt8] = []

    package init() {}

    package init(_ command: Command) {
        (space, version, payload) = (UInt64(command.space.rawValue), UInt64(command.version), command.payload)
    }

    init(copy payload: [UInt8], of space: SpaceID) {
        (self.space, self.payload) = (UInt64(space.rawValue), payload)
    }

    /// Raises the revision, so that clients of the source do not see their indexes go back.
    package init(advancingTo revision: Int64) throws {
        try ImportedNumber.check(revision, "index")
        var encoder = CommandEncoder(capacity: 10)
        encoder.write(revision)
        self.init(copy: encoder.bytes, of: .ledger)
    }

    var spaceID: SpaceID { SpaceID(rawValue: UInt8(truncatingIfNeeded: space)) }

    package func holds<Kind: SpaceCommand>(_ kind: Kind.Type) -> Bool {
        spaceID == kind.space && version == kind.currentVersion
    }

    /// Whether this release can apply the item. A primary may run a later one.
    package var isKnownCommand: Bool {
        guard version > 0 else { return spaceID == .ledger }
        return CommandVersions().understands(version: UInt8(clamping: version), of: spaceID)
    }

    package mutating func fields(_ coder: inout some FieldCoder) {
        coder.code(1, "space", &space)
        coder.code(2, "version", &version)
        coder.code(3, "payload", &payload)
    }
}

/// Changes of the source that take effect together. A field with its default value leaves the record as it is.
package struct MigrationBatch: CodedMessage {
    package var items: [MigrationItem] = []
    package var position: Int64 = 0
    package var sourceClusterID: UInt64 = 0
    package var accessVersion: String = ""
    /// The first copy is complete.
    package var endsLoading: Bool = false
    /// Replaces the held leases.
    package var hold: LeaseHold?

    package init() {}

    package init(_ items: [MigrationItem], position: Int64 = 0) {
        (self.items, self.position) = (items, position)
    }

    package mutating func fields(_ coder: inout some FieldCoder) {
        coder.code(1, "items", &items)
        coder.code(2, "position", &position)
        coder.code(3, "sourceClusterID", &sourceClusterID)
        coder.code(4, "accessVersion", &accessVersion)
        coder.code(5, "endsLoading", &endsLoading)
        coder.code(6, "hold", &hold)
    }
}

/// A command of the ledger's own that changes the `MigrationRecord` or the `StandbySlot`.
package struct MigrationCommand: CodedMessage {
    static let version: UInt8 = 4
    /// Releases before 0.5 do not understand the later version; see `needsLaterVersion`.
    static let versions: ClosedRange<UInt8> = version...5
    /// Of a command with a jump that keeps the history and raises sequences, which releases before 0.6 do not understand.
    static let jumpVersion: UInt8 = 7

    static func has(version: UInt8) -> Bool { versions.contains(version) || version == jumpVersion }

    package enum Action: UInt64, CodedEnumeration {
        // From an operator.
        /// Begins a migration from `record`, or changes its source settings. `number` names the one state machine that may
        /// hold data already, or is 0.
        case start
        /// Asks for `record.request`.
        case request
        case abort

        // From the follower, which runs on the leader.
        case claim
        case report
        /// Stores `bytes` as part `number` of a batch that is too large for one command.
        case stage
        /// Applies the batch that consists of `number` staged parts and `bytes`.
        case apply
        /// Ends a request with `record.result`, and goes on following.
        case conclude
        case beginFence
        /// Applies a batch as `apply` does, and makes the cluster writable.
        case finish
        case noteReleased

        // On a primary, for the standby `slot`.
        case attach
        /// The standby has the entries up to `number`.
        case acknowledge
        /// Refuses all writes, for the standby's attempt `number`.
        case fence
        /// Lifts the fences up to the attempt `number`.
        case release
        case detach

        // These need the later version.
        /// From the follower: sets `record.ensemble`.
        case describe
        /// From a fence agent: the report of the one server in `record.ensemble`, for the migration `record.id`.
        case noteServer
        /// From the operator or the follower: the source of a finished migration is gone.
        case retire
        /// On a primary that is short of space: gives up the standby's entries.
        case dropBacklog
    }

    package var action: Action = .start
    /// The fields that the action sets or checks.
    package var record = MigrationRecord()
    package var slot = StandbySlot()
    package var number: UInt64 = 0
    package var bytes: [UInt8] = []
    /// Follows the batch of a `finish` that may lack writes of the source.
    package var jump: RevisionJump?
    /// After a `finish`, clients see a higher term than this.
    package var sourceTerm: UInt64 = 0
    /// Whether its batch has a command that releases before 0.5 do not understand. It is not encoded.
    package var carriesLaterCommands: Bool = false

    package init() {}

    package init(_ action: Action, number: UInt64 = 0) { (self.action, self.number) = (action, number) }

    private var needsLaterVersion: Bool {
        action.rawValue >= Action.describe.rawValue || jump != nil || sourceTerm != 0 || carriesLaterCommands
            || record.importedSpace != nil || record.awaitsSourceEnd || !record.request.dead.isEmpty
    }

    package var command: Command {
        let version: UInt8 =
            jump?.raisesSequences == true
            ? Self.jumpVersion : needsLaterVersion ? Self.versions.upperBound : Self.version
        return Command(space: .ledger, version: version, payload: encoded)
    }

    init(payload: UnsafeRawBufferPointer) throws {
        do { try self.init(decoding: [UInt8](payload)[...]) } catch { throw CommandDecodingError.malformed }
    }

    var takesRoom: Bool { [.stage, .apply, .attach].contains(action) || action == .finish && !bytes.isEmpty }

    package mutating func fields(_ coder: inout some FieldCoder) {
        coder.code(1, "action", &action)
        coder.code(2, "record", &record)
        coder.code(3, "slot", &slot)
        coder.code(4, "number", &number)
        coder.code(5, "bytes", &bytes)
        coder.code(6, "jump", &jump)
        coder.code(7, "sourceTerm", &sourceTerm)
    }
}

package enum MigrationOutcome: SpaceOutcome {
    /// With the number of the request, or with the last entry of the standby's log.
    case done(UInt64)
    /// The reason is for an operator.
    case refused(String)

    package init(refused refusal: LedgerRefusal, revision: Int64) {
        self = .refused(
            refusal == .noSpace
                ? "the store is full (alarm NOSPACE); raise --quota-backend-bytes and clear the alarm"
                : "the CORRUPT alarm is raised")
    }

    package var operation: String? { nil }
}
