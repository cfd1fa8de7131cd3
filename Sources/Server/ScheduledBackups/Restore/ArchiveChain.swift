import Automata
import Coordination

/// Checks that backups and segments are of one history.
///
/// A segment must name the link of the command that precedes it, and must agree with all earlier segments wherever they overlap.
/// The second rule also catches forks in the files of release 0.4, which have no links.
struct ArchiveChain {
    /// Two files disagree about the log.
    struct Fork: Error, CustomStringConvertible {
        let files: (String, String)
        /// The first at which they can differ.
        let slot: UInt64

        var description: String {
            "\(files.0) and \(files.1) are of different histories: they disagree about slot \(slot)"
        }
    }

    private struct Command {
        let slot: UInt64
        let revision: Int64
        let checksum: UInt32
        let link: CommandLink
        let file: String

        init(_ item: AppliedCommands.Item, in file: String) {
            (slot, revision, link, self.file) = (item.slot, item.revision, item.link, file)
            checksum = item.payload.withUnsafeBytes { CRC32C.check($0) }
        }

        func matches(_ other: Command) -> Bool {
            (slot, revision, checksum) == (other.slot, other.revision, other.checksum)
                && !link.contradicts(other.link)
        }
    }

    /// The last slot that the files so far cover.
    private(set) var slot: UInt64
    /// No later segment begins after a slot below this one, other than in the part that the backup covers.
    private var base: (slot: UInt64, link: CommandLink, file: String)
    /// Those after `base`.
    private var commands: [Command] = []
    private var lastFile: String

    /// Begins with the state of a backup.
    init(slot: UInt64, link: CommandLink, of file: String) {
        (self.slot, base, lastFile) = (slot, (slot, link, file), file)
    }

    /// Passes over the slots before a segment if the links show that they held no command.
    ///
    /// A member archives the no-op of a new leader only with the next command, so a restart can lose it.
    mutating func skipEmptySlots(before segment: AppliedCommands) -> Bool {
        guard segment.previous != .unknown, segment.previous == commands.last?.link ?? base.link else {
            return false
        }
        slot = max(slot, segment.slots.lowerBound - 1)
        return true
    }

    /// Segments must come in the order of their first slots, and none may begin after `slot + 1`.
    mutating func add(_ segment: AppliedCommands, of file: String) throws(Fork) {
        advanceBase(to: max(segment.slots.lowerBound, 1) - 1)
        guard segment.slots.upperBound >= base.slot else { return }
        let start: Int = segment.items.firstIndex { $0.slot > base.slot } ?? segment.items.endIndex
        guard !base.link.contradicts(segment.items[..<start].last?.link ?? segment.previous) else {
            throw Fork(files: (base.file, file), slot: base.slot)
        }
        let own: [Command] = segment.items[start...].map { Command($0, in: file) }
        let known: [Command] = Array(commands.prefix { $0.slot <= segment.slots.upperBound })
        let overlap: Int = own.firstIndex { $0.slot > slot } ?? own.endIndex
        let equal: Int = zip(known, own[..<overlap]).prefix { $0.matches($1) }.reduce(0) { count, _ in
            count + 1
        }
        guard equal == known.count, equal == overlap else {
            let (theirs, ours): (Command?, Command?) = (
                known.dropFirst(equal).first, own[equal..<overlap].first
            )
            throw Fork(
                files: (theirs?.file ?? lastFile, file), slot: min(theirs?.slot ?? .max, ours?.slot ?? .max))
        }
        commands += own[overlap...]
        if segment.slots.upperBound > slot { (slot, lastFile) = (segment.slots.upperBound, file) }
    }

    /// Checks a later backup, whose slot the chain must cover and no segment so far may begin after.
    func check(slot: UInt64, link: CommandLink, revision: Int64, of file: String) throws(Fork) {
        let last: Command? = commands.last { $0.slot <= slot }
        guard !link.contradicts(last?.link ?? base.link), last?.revision ?? revision == revision else {
            throw Fork(files: (last?.file ?? base.file, file), slot: slot)
        }
    }

    private mutating func advanceBase(to slot: UInt64) {
        guard slot > base.slot else { return }
        let count: Int = commands.firstIndex { $0.slot > slot } ?? commands.endIndex
        base = commands[..<count].last.map { (slot, $0.link, $0.file) } ?? (slot, base.link, base.file)
        commands.removeFirst(count)
    }
}
