/// What a recorded history is held against: an object of this library with the value that it begins with, or
/// one of your own.
public struct HistoryModel: Sendable {
    typealias Check =
        @Sendable (History, HistoryLimits, (HistoryVerdict) throws -> Void) throws -> HistoryVerdict

    /// For reports, and for a command line.
    public let name: String
    /// How its histories are read when nobody says otherwise.
    public let keys: HistoryReader.Keys
    private let judge: Check

    init(name: String, keys: HistoryReader.Keys, judge: @escaping Check) {
        self.name = name
        self.keys = keys
        self.judge = judge
    }

    /// Throws `HistoryError` when an operation is none of the object's. `known` is told the verdict before the time
    /// begins that is spent on showing why a history has no explanation.
    public func check(
        _ history: History, limits: HistoryLimits = HistoryLimits(),
        known: (HistoryVerdict) throws -> Void = { _ in }
    ) throws -> HistoryVerdict {
        try judge(history, limits, known)
    }
}

// MARK: The objects of this library

extension HistoryModel {
    /// Registers begin with nil, all else empty or free.
    public init(_ model: ObjectModel) { self.init(model, InitialValue()) }

    /// A register or a key-value store that begins with a value, written as a history writes it: `0`, `"a
    /// b"`, `[1 2]`. Where operations have keys every key begins with it, or a map such as `{:x 1 :y 2}`
    /// gives each its own.
    ///
    /// Throws `HistoryError` for a text that is not one value, and for a queue or a lock.
    public init(_ model: ObjectModel, initial: String) throws {
        guard model != .queue, model != .lock else {
            let begins = model == .queue ? "empty" : "free"
            throw HistoryError(line: nil, "a \(model.rawValue) begins \(begins), and with no value")
        }
        self.init(model, try InitialValue(initial))
    }

    /// Transactions on several registers: see ``MultiRegister``. A map such as `{:x 1 :y 2}` gives each
    /// register the value that it begins with; any other value is that of all.
    ///
    /// Throws `HistoryError` for a text that is not one value.
    public static func multiRegister(initial: String = "nil") throws -> HistoryModel {
        let initial = try InitialValue(initial)
        let registers = initial.entries.map { MultiRegister($0) } ?? MultiRegister(each: initial.text)
        return HistoryModel(name: MultiRegister.name) { _ in registers }
    }

    private init(_ model: ObjectModel, _ initial: InitialValue) {
        let name = model.rawValue
        switch model {
        case .register:
            let registers = HistoryModel(.compareAndSetRegister, initial)
            self.init(name: name, keys: .recognized) { history, limits, known in
                if let operation = history.operations.first(where: { $0.function == "cas" }) {
                    throw HistoryError(
                        line: operation.line, "cas is not read or write; there is \(registers.name)")
                }
                return try registers.check(history, limits: limits, known: known)
            }
        case .compareAndSetRegister: self.init(name: name) { Register(initial.value(of: $0)) }
        case .keyValue: self.init(name: name, keys: .always) { KeyValueCell(initial.value(of: $0) ?? "") }
        case .queue: self.init(name: name) { _ in Queue() }
        case .lock: self.init(name: name) { _ in Lock() }
        }
    }

    private init<Object: RecordedObject>(
        name: String, keys: HistoryReader.Keys = .recognized,
        initial: @escaping @Sendable (_ key: String?) -> Object
    ) {
        self.init(name: name, keys: keys) { history, limits, known in
            try HistoryCheck(history, limits, part: \.key, initial: initial, operation: Object.operation)
                .run(known: known)
        }
    }
}
