import Automata
import ChubbyProtocol

/// What a client remembers of a cell's nodes. Whether it may be believed is for `CachingSession` to say.
package struct NodeCache: Hashable, Sendable {
    package struct Entry: Hashable, Sendable {
        /// Nil where there is no such node.
        package var stat: CellStat?
        /// Nil where only the stat was read.
        package var contents: [UInt8]?
        package var children: [NodeChild] = []

        package init(_ answer: CellAnswer, hasContents: Bool) {
            (stat, contents, children) = (answer.stat, hasContents ? answer.contents : nil, answer.children)
        }

        fileprivate var bytes: Int { 200 + (contents?.count ?? 0) + 150 * children.count }
    }

    private var keys: [CacheKey] = []
    private var entries: [Entry] = []
    /// About what the entries take.
    package private(set) var bytes = 0

    package subscript(key: CacheKey) -> Entry? {
        get { range(of: key).first.map { entries[$0] } }
        set {
            let old = range(of: key)
            bytes += (newValue?.bytes ?? 0) - (old.first.map { entries[$0].bytes } ?? 0)
            keys.replaceSubrange(old, with: newValue == nil ? [] : [key])
            entries.replaceSubrange(old, with: newValue.map { [$0] } ?? [])
        }
    }

    private func range(of key: CacheKey) -> Range<Int> { keys.sortedRange(of: key) { $0 } }
}
