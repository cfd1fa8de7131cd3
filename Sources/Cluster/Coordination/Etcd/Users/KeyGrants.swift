import Automata

/// What a user may do with keys, by all roles together.
public struct KeyGrants: Hashable, Sendable {
    private var isRoot: Bool
    private var readable = KeyStretches()
    private var writable = KeyStretches()

    init(_ permissions: [KeyPermission], isRoot: Bool = false) {
        self.isRoot = isRoot
        readable = KeyStretches(permissions.filter { $0.kind != .write }.map(\.range))
        writable = KeyStretches(permissions.filter { $0.kind != .read }.map(\.range))
    }

    /// May do nothing.
    static let none = KeyGrants([])

    /// Whether they may do everything, which is more than to read and write every key.
    public var areAdministrators: Bool { isRoot }

    public func mayRead(_ range: KeyRange) -> Bool { isRoot || readable.cover(range) }
    public func mayWrite(_ range: KeyRange) -> Bool { isRoot || writable.cover(range) }
}

/// Stretches of keys that neither overlap nor touch, in order.
private struct KeyStretches: Hashable, Sendable {
    private struct Stretch: Hashable, Sendable {
        var start: [UInt8]
        /// The first key behind it; nil where there is none.
        var end: [UInt8]?

        init(_ range: KeyRange) {
            start = range.key
            end = range.end.map { $0.isEmpty ? nil : $0 } ?? range.key + [0]
        }

        /// Whether it goes at least as far as that key.
        func reaches(_ key: [UInt8]?) -> Bool {
            guard let end else { return true }
            return key.map { compareBytes($0, end) <= 0 } ?? false
        }
    }

    private var stretches: [Stretch] = []

    init() {}

    init(_ ranges: [KeyRange]) {
        let sorted = ranges.map(Stretch.init).sorted { compareBytes($0.start, $1.start) < 0 }
        for stretch in sorted where stretch.end.map({ compareBytes(stretch.start, $0) < 0 }) ?? true {
            if let last = stretches.last, last.reaches(stretch.start) {
                if !last.reaches(stretch.end) { stretches[stretches.count - 1].end = stretch.end }
            } else {
                stretches.append(stretch)
            }
        }
    }

    /// Whether every key of the range is in one of them.
    func cover(_ range: KeyRange) -> Bool {
        let wanted = Stretch(range)
        let low: Int = stretches.indices.partitionPoint {
            compareBytes(stretches[$0].start, wanted.start) <= 0
        }
        guard low > 0 else { return false }
        return stretches[low - 1].reaches(wanted.start + [0]) && stretches[low - 1].reaches(wanted.end)
    }
}
