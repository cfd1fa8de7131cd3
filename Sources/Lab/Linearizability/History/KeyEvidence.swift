import TextForms

/// What the operations of a history show of whether they have keys, so that each is about one of several objects.
///
/// Recorders write a key before the value, in one value of two: `[k v]`. A register may as well hold pairs. What tells them
/// apart is an operation that has no value yet when it begins: with keys it is `[k nil]`, as it must say what it asks for, and
/// otherwise nil. A compare-and-set says it too: `[k [old new]]` is not `[old new]`.
struct KeyEvidence {
    private enum Sign {
        case key, noKey
        /// One or the other.
        case either
        /// The name of a lock, or of who takes it.
        case name
        case none
    }

    // The first event that shows each.
    private var keyed: WrittenEvent?
    private var unkeyed: WrittenEvent?
    private var unkeyedRead: WrittenEvent?
    private var undecided: WrittenEvent?
    private var pair: WrittenEvent?
    /// Calls of locks with a name.
    private var named: [WrittenEvent] = []

    init(_ events: [WrittenEvent]) {
        for event in events where event.kind == .invoke || event.kind == .ok {
            switch Self.sign(event) {
            case .key: keyed = keyed ?? event
            case .noKey where event.role == .asks: unkeyedRead = unkeyedRead ?? event
            case .noKey: unkeyed = unkeyed ?? event
            case .either where event.role == .changes: pair = pair ?? event
            case .either: undecided = undecided ?? event
            case .name: named.append(event)
            case .none: break
            }
        }
    }

    private static func sign(_ event: WrittenEvent) -> Sign {
        if event.key != nil || event.values.count > 1 { return .key }
        let value = event.values.first ?? .none
        // What an operation answers is shaped as its invocation was.
        guard event.kind == .invoke else { return .none }
        // A transaction of two steps is no key with a value.
        if MultiRegister.isTransaction(value) { return .noKey }
        if let pair = value.pair, MultiRegister.isTransaction(pair.second) { return .key }
        guard let pair = value.pair else {
            switch event.role {
            case .asks: return value == .none ? .noKey : .none
            case .locks: return value == .none ? .noKey : .name
            case .comparesAndSets, .changes: return .noKey
            }
        }
        if pair.first == .none { return .noKey }
        switch event.role {
        case .asks, .locks:
            return pair.second == .none || pair.second.isUnknownVersion ? .key : .either
        case .comparesAndSets:
            guard pair.second.pair != nil else { return .noKey }
            return pair.first.pair == nil ? .key : .either
        case .changes: return .either
        }
    }

    /// Throws `HistoryError` where the operations contradict each other, or do not tell.
    func hasKeys() throws -> Bool {
        if let keyed {
            // A read may say with its answer of which key it is.
            if let unkeyed { throw Self.contradiction(keyed, unkeyed) }
            return true
        }
        if let first = named.first {
            if let unkeyed { throw Self.contradiction(first, unkeyed) }
            guard namesAreOfLocks else {
                throw HistoryError(
                    line: first.line, aboutKeys: "\"\(first.text)\" may name the lock or who takes it")
            }
            return true
        }
        if let undecided, unkeyed == nil, unkeyedRead == nil {
            throw HistoryError(
                line: undecided.line,
                aboutKeys: "\"\(undecided.text)\" may be about a key and a value, or about one value of two")
        }
        return false
    }

    /// Who takes a lock is named alike at each call, or by a name that is used once.
    private var namesAreOfLocks: Bool {
        var processes: [String?: Set<Int>] = [:]
        var names: [Int: Set<String?>] = [:]
        for event in named {
            let name = event.values.first?.text
            processes[name, default: []].insert(event.process)
            names[event.process, default: []].insert(name)
        }
        return processes.count == 1
            || processes.values.contains { $0.count > 1 } && names.values.contains { $0.count > 1 }
    }

    /// An operation whose value would be a key and a value, were there no reads that name no key.
    var doubtfulPair: WrittenEvent? {
        keyed == nil && unkeyed == nil && unkeyedRead != nil ? pair : nil
    }

    private static func contradiction(_ keyed: WrittenEvent, _ unkeyed: WrittenEvent) -> HistoryError {
        keyed.line > unkeyed.line
            ? HistoryError(
                line: keyed.line,
                aboutKeys:
                    "\"\(keyed.text)\" has a key, and \"\(unkeyed.text)\" of line \(unkeyed.line) has none")
            : HistoryError(
                line: unkeyed.line,
                aboutKeys:
                    "\"\(unkeyed.text)\" has no key, and \"\(keyed.text)\" of line \(keyed.line) has one")
    }
}
