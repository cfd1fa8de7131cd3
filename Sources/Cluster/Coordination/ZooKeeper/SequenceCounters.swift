import Automata

/// Raises the counters from which znodes number their sequential children, for an undo that has created them again.
///
/// It has a command version of its own, which releases before 0.5 do not understand.
package struct SequenceCounters: SpaceCommand {
    package struct Counter: Hashable, Sendable {
        let path: [UInt8]
        /// How many children the znode has had at least.
        let created: Int64
    }

    package static var space: SpaceID { .tree }
    package static var currentVersion: UInt8 { 2 }

    let counters: [Counter]

    package init(_ counters: [Counter]) { self.counters = counters }

    package init(decoding payload: UnsafeRawBufferPointer, version: UInt8) throws {
        guard version == Self.currentVersion else { throw CommandDecodingError.unknownVersion(version) }
        var decoder = CommandDecoder(payload)
        counters = try decoder.elements { Counter(path: try $0.string(), created: try $0.signedNumber()) }
        try decoder.end()
        guard counters.allSatisfy({ TreePath.isValid($0.path) && (0..<1 << 60).contains($0.created) }) else {
            throw CommandDecodingError.malformed
        }
    }

    package func encoded() -> [UInt8] {
        var encoder = CommandEncoder(capacity: 64)
        encoder.write(counters) {
            $0.write($1.path)
            $0.write($1.created)
        }
        return encoder.bytes
    }

    package var takesRoom: Bool { false }
}

extension TreeSpace {
    public static var latestCommandVersion: UInt8 { SequenceCounters.currentVersion }

    /// A counter never falls, and a znode that does not exist is left out. This takes no revision.
    public mutating func execute(_ payload: UnsafeRawBufferPointer, version: UInt8, in turn: inout Turn)
        throws -> any SpaceOutcome
    {
        guard version == SequenceCounters.currentVersion else {
            return try decodeAndApply(payload, version: version, in: &turn)
        }
        let command = try SequenceCounters(decoding: payload, version: version)
        if let refusal: LedgerRefusal = turn.state.refusal(of: command) {
            return TreeOutcome(refused: refusal, revision: turn.revision)
        }
        var draft = TreeDraft(turn.transaction)
        for counter in command.counters {
            guard let node: TreeDraft.Node = try draft.node(at: counter.path) else { continue }
            var tally: ChildTally = try draft.tally(of: counter.path, node.record)
            guard tally.created < counter.created else { continue }
            tally.created = counter.created
            try draft.put(tally, of: counter.path)
        }
        try draft.write(in: &turn)
        return TreeOutcome.changed([], revision: state.revision)
    }
}
