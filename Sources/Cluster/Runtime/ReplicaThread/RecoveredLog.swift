import Automata
import Glibc
import Paxos
import Replica
import WriteAheadLog

/// The open WAL and what its records say. A damaged WAL is first replaced by its readable records.
struct RecoveredLog {
    let log: WriteAheadLog
    let durable: ReplicaDurableState
    let segments: LogSegments
    let markers: LogMarkers
    /// Whether this start replaced a damaged WAL.
    private(set) var wasReplaced: Bool = false

    /// Throws `WriteAheadLogError` or `ServerError` for damage that peers cannot repair, and `ReplicaRecoveryError` if
    /// the WAL does not match the store, whose state is `stored`.
    ///
    /// - Parameter giveUpVote: Replaces the member's disk ID. Without it, damage that may hide a promise is refused.
    static func open(
        _ directory: String, options: WriteAheadLog.Options, stored: ReplicaDurableState, member: ProcessID,
        acceptsLoss: Bool, report: Reporter, giveUpVote: (() throws -> Void)? = nil
    ) throws -> RecoveredLog {
        var strict: WriteAheadLog.Options = options
        strict.keepsUnreadableLastWrite = true
        do {
            return try RecoveredLog(directory, strict, stored)
        } catch let error as WriteAheadLogError where error.code == .damaged {
            let wasReplaced: Bool = try repair(
                directory, options, stored, member, acceptsLoss, report, giveUpVote)
            var recovered = try RecoveredLog(directory, options, stored)
            recovered.wasReplaced = wasReplaced
            return recovered
        }
    }

    private init(_ directory: String, _ options: WriteAheadLog.Options, _ stored: ReplicaDurableState) throws
    {
        var durable: ReplicaDurableState = stored
        var segments = LogSegments()
        var markers = LogMarkers()
        log = try WriteAheadLog.open(directory, options: options) { bytes in
            let record = try ReplicaRecord(decoding: bytes)
            segments.note(record)
            markers.note(record)
            try durable.absorb(record)
        } nextSegment: {
            segments.cut()
        }
        segments.recovered(log.recovery.segments)
        self.durable = durable
        self.segments = segments
        self.markers = markers
    }

    /// Returns whether the WAL was replaced.
    private static func repair(
        _ directory: String, _ options: WriteAheadLog.Options, _ stored: ReplicaDurableState,
        _ member: ProcessID, _ acceptsLoss: Bool, _ report: Reporter, _ giveUpVote: (() throws -> Void)?
    ) throws -> Bool {
        var repair = LogRepair(storedUpTo: stored.storedUpTo, stored.configuration)
        var gaps: [LogGap] = []
        try WriteAheadLog.salvage(directory, options: options) { bytes in
            try repair.absorb(ReplicaRecord(decoding: bytes))
        } gap: { gap in
            gaps.append(gap)
            repair.noteGap(
                records: gap.records, bytes: gap.bytes, wasFsynced: gap.wasFsynced,
                isLastWrite: gap.isLastWrite)
        }
        let clock = UInt64(time(nil))
        var verdict: LogRepair.Verdict = repair.finish(
            process: member, incarnationFloor: clock, acceptsLoss: acceptsLoss)
        if case .refuse = verdict, acceptsLoss || giveUpVote != nil {
            verdict = repair.finishWithoutVote(
                process: member, incarnationFloor: clock, acceptsLoss: acceptsLoss)
            if case .replace = verdict, let giveUpVote {
                try giveUpVote()
                report(
                    .error,
                    """
                    the damage in the WAL may hide this member's latest promise. It gives up its vote until it has \
                    caught up, like a member that has lost its disk; see docs/operations/damage.md
                    """)
            }
        }
        switch verdict {
        case .discardLastWrite:
            for gap: LogGap in gaps.prefix(1) {
                report(
                    .warning,
                    """
                    the last write to the WAL cannot be read in \(gap.file, as: "file") at byte \
                    \(gap.offset, as: "offset") and is discarded, because nothing shows that it was \
                    fsynced and no other voter has a copy. A crash leaves such a write; see docs/operations/damage.md
                    """)
            }
            return false
        case .refuse(let reason):
            let places: String = gaps.filter(\.wasFsynced).prefix(4)
                .map { "in \($0.file) at byte \($0.offset) (\(describe($0)))" }.joined(separator: " and ")
            throw ServerError(
                .damaged,
                """
                the WAL is damaged \(places). The member cannot repair it because \(reason). If it is the only \
                voter, restore a backup or salvage it: see docs/operations/damage.md. Otherwise move its data directory and \
                WAL aside and start it empty, with --join if its flags would bootstrap a cluster: \
                see "Recover a member that lost its disk" in docs/operations/membership.md
                """)
        case .replace(let records):
            for gap: LogGap in gaps.prefix(16) where !acceptsLoss { announce(gap, report) }
            try WriteAheadLog.replace(directory, options: options, with: records.map(\.encoded))
            return true
        }
    }

    private static func announce(_ gap: LogGap, _ report: Reporter) {
        guard !gap.isLastWrite else {
            return report(
                .warning,
                """
                the last write to the WAL cannot be read in \(gap.file, as: "file") at byte \
                \(gap.offset, as: "offset"): a crash interrupted it, or it is damaged. Repairing the WAL from \
                the other members
                """)
        }
        report(
            .error,
            """
            the WAL is damaged in \(gap.file, as: "file") at byte \(gap.offset, as: "offset"): \
            \(describe(gap), as: "error"). Repairing the WAL from the other members; check the disk
            """)
    }

    private static func describe(_ gap: LogGap) -> String {
        switch gap.records {
        case 0: "the segment header cannot be read"
        case 1: "a record cannot be read"
        default: "records cannot be read"
        }
    }
}
