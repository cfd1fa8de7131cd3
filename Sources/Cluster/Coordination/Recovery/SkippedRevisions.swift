import ProtobufWire

/// The revisions that recoveries have jumped over.
///
/// This cluster has issued none of them, so a client that names one has seen writes that are lost. It is told that the
/// revision is compacted, and reads its keys again. The history before a jump stays readable, and a watcher that has seen
/// nothing later goes on.
///
/// Only reads and protocol frontends may consult this. Release 0.5 does not know it, so no command's effect may depend on it.
package struct SkippedRevisions: CodedMessage {
    /// Skips the revisions strictly between its two ends, at both of which the data is the same.
    package struct Gap: CodedMessage {
        package internal(set) var before: Int64 = 0
        package internal(set) var after: Int64 = 0

        package init() {}

        init(before: Int64, after: Int64) { (self.before, self.after) = (before, after) }

        package mutating func fields(_ coder: inout some FieldCoder) {
            coder.code(1, "before", &before)
            coder.code(2, "after", &after)
        }
    }

    /// In ascending order, one for each recovery.
    package internal(set) var gaps: [Gap] = []

    package init() {}

    package init(from reader: any OrderedReader) throws { self = try JumpRecord(from: reader).skipped }

    package func gap(containing revision: Int64) -> Gap? {
        gaps.first { $0.before < revision && revision < $0.after }
    }

    package func contains(_ revision: Int64) -> Bool { gap(containing: revision) != nil }

    /// How many of them are above `revision`.
    package func count(above revision: Int64) -> Int64 {
        gaps.reduce(0) { $0 + max(0, $1.after - 1 - max($1.before, revision)) }
    }

    /// Whether the gaps are in order, and the last one has ended by `revision`. Those from a file need not be.
    package func areValid(upTo revision: Int64) -> Bool {
        let ends: [Int64] = [0] + gaps.flatMap { [$0.before, $0.after] } + [revision]
        return zip(ends, ends.dropFirst()).allSatisfy { $0 <= $1 }
    }

    /// Adds them to a store that is being imported.
    package func write(to transaction: any OrderedTransaction) throws {
        var record = try JumpRecord(from: transaction)
        record.skipped = self
        try record.write(to: transaction)
    }

    package mutating func fields(_ coder: inout some FieldCoder) { coder.code(1, "gaps", &gaps) }
}
