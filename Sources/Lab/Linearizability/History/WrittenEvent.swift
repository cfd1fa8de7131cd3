import TextForms

/// An event as its text has it, before it is known whether its values begin with a key.
struct WrittenEvent {
    var line: Int
    var process: Int
    var kind: HistoryEvent.Kind
    var function: String
    /// Whether it is a map, in which a value stands by itself; otherwise it is a line or a vector of parts.
    var isMap: Bool
    /// Of a map, what stands under `key`.
    var key: String?
    /// Of a map at most one; otherwise all that stands behind the function.
    var values: [Form]

    var role: FunctionRole { FunctionRole(of: function) }

    /// A line may give a compare-and-set its two values without brackets.
    mutating func bracketComparedValues() {
        guard role == .comparesAndSets, !isMap, kind == .invoke || kind == .ok, values.count >= 2,
            values.suffix(2).allSatisfy({ $0.pair == nil })
        else { return }
        values.replaceSubrange((values.count - 2)..., with: [.list(Array(values.suffix(2)))])
    }

    /// For a message.
    var text: String { ([function] + values.map { $0.text ?? "nil" }).joined(separator: " ") }

    /// The key and the value where the operations of the history have keys.
    var keyAndValue: (key: String?, value: Form?) {
        if isMap, key != nil { return (key, values.first) }
        if values.count == 1, let pair = values[0].pair { return (pair.first.text, pair.second) }
        if isMap, role != .locks { return (nil, values.first) }
        return (values.first?.text, values.dropFirst().first)
    }
}

/// What a function takes, by the names that the objects know.
enum FunctionRole {
    /// Nothing: its value is known when it ends.
    case asks
    /// Nothing, and it has no value when it ends.
    case locks
    case comparesAndSets
    /// A value.
    case changes

    init(of function: String) {
        switch function {
        case "read", "get", "dequeue", "pop": self = .asks
        case "acquire", "lock", "release", "unlock": self = .locks
        case "cas": self = .comparesAndSets
        default: self = .changes
        }
    }
}

extension Form {
    /// The parts of a list of two.
    var pair: (first: Form, second: Form)? {
        guard case .list(let parts) = self, parts.count == 2 else { return nil }
        return (parts[0], parts[1])
    }

    /// Whether it holds the place of a version and a value, as Jepsen's test of etcd reads them together.
    var isUnknownVersion: Bool { self == .list([.none, .none]) }
}
