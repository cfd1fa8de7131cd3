/// The keys of one state machine that the change journal shows as changed, in the order of a pass.
///
/// Each page takes one scan of the journal, which keeps the next keys that fit into the page.
struct JournaledKeys: ChangedKeySource {
    /// For a key's place in the table and in the sorted page.
    private static let keyOverheadBytes: Int = 256
    private static let slash = UInt8(ascii: "/")

    private let view: any OrderedReader
    private let request: UndoPlan.Request
    private let space: SpaceID
    private let pass: UndoPass
    /// What precedes each key in the journal.
    private let mark: [UInt8]
    private var last: [UInt8]?
    private var hasEnded: Bool = false

    init(for plan: UndoPlan, of space: SpaceID, in pass: UndoPass, mark: [UInt8] = []) {
        (view, request, self.space, self.pass, self.mark) = (plan.view, plan.request, space, pass, mark)
    }

    mutating func nextPage() throws -> [ChangedKey] {
        guard !hasEnded else { return [] }
        var found: [[UInt8]: ChangedKey] = [:]
        var bytes: Int = 0
        var end: [UInt8]?
        try JournalReader(view).visitWithPlaces(after: request.revision) { entry, place in
            guard entry.space == space, entry.key.starts(with: mark),
                case let name = UnsafeRawBufferPointer(rebasing: entry.key.dropFirst(mark.count)),
                concerns(name),
                last.map({ last in last.withUnsafeBytes { precedes($0, name) } }) ?? true,
                end.map({ end in end.withUnsafeBytes { precedes(name, $0) } }) ?? true
            else { return }
            let key = [UInt8](name)
            if found[key] == nil { bytes += key.count + Self.keyOverheadBytes }
            Self.note(entry, in: &found[key, default: Self.firstChange(of: key, entry, place)])
            guard bytes > request.pageBytes, found.count > 1 else { return }
            let dropped: ArraySlice<[UInt8]> = sorted(Array(found.keys)).dropFirst(found.count / 2)
            end = dropped.first
            for key in dropped {
                found[key] = nil
                bytes -= key.count + Self.keyOverheadBytes
            }
        }
        let keys: [[UInt8]] = sorted(Array(found.keys))
        (last, hasEnded) = (keys.last, end == nil)
        return keys.compactMap { found[$0] }
    }

    private static func firstChange(of key: [UInt8], _ entry: JournalEntry, _ place: JournalReader.ValuePlace)
        -> ChangedKey
    {
        let before: ChangedKey.Before =
            switch entry.previous {
            case .absent: .absent
            case .notKept: .notKept
            case .value: .value(place)
            }
        return ChangedKey(key: key, before: before, firstChanged: entry.revision, lastChanged: entry.revision)
    }

    private static func note(_ entry: JournalEntry, in change: inout ChangedKey) {
        change.lastChanged = entry.revision
        guard let annotation: UnsafeRawBufferPointer = entry.annotation, annotation.count == 8 else { return }
        change.annotation = max(change.annotation, annotation.bigEndian(UInt64.self, at: 0))
    }

    /// In a tree, the directories on the way to the prefix may have to come back too.
    private func concerns(_ key: UnsafeRawBufferPointer) -> Bool {
        guard case .writes(let isSelected) = pass else { return request.matches(key) }
        let isAncestor: Bool =
            key.count < request.prefix.count && request.prefix.starts(with: key)
            && request.prefix[key.count] == Self.slash
        return isSelected(key) && (isAncestor || request.matches(key))
    }

    private func sorted(_ keys: [[UInt8]]) -> [[UInt8]] {
        keys.sorted { left, right in left.withUnsafeBytes { a in right.withUnsafeBytes { precedes(a, $0) } } }
    }

    /// The slash counts as the lowest byte of a path, so that a node's descendants follow it directly.
    private func precedes(_ left: UnsafeRawBufferPointer, _ right: UnsafeRawBufferPointer) -> Bool {
        if case .all = pass { return compareBytes(left, right) < 0 }
        let (a, b): (UnsafeRawBufferPointer, UnsafeRawBufferPointer) =
            pass.makesOnlyDeletions ? (right, left) : (left, right)
        var index: Int = 0
        while index < a.count, index < b.count, a[index] == b[index] { index += 1 }
        guard index < a.count, index < b.count else { return a.count < b.count }
        return a[index] == Self.slash || b[index] != Self.slash && a[index] < b[index]
    }
}
