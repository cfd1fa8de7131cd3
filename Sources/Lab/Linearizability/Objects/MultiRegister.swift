/// Several registers, of which a transaction reads and writes any at one moment: `txn [[read x nil] [write y
/// 2]]`.
///
/// A transaction of whose writes no other has read any can be left out: in a linearization nobody reads such
/// a register before it is written again.
public struct MultiRegister: SequentialObject {
    /// One step of a transaction.
    public enum Access: Hashable, Sendable {
        case read(String)
        case write(String, String?)
    }

    public typealias Call = [Access]
    /// What its reads found, in their order.
    public typealias Answer = [String?]

    private struct Entry: Hashable {
        let register: String
        let value: String?
    }

    /// What a register without an entry holds.
    private let usual: String?
    /// Sorted by register, and none with the usual value, so that the same contents are the same state.
    private var entries: [Entry] = []

    /// All hold nil.
    public init() { usual = nil }

    public init(each value: String?) { usual = value }

    /// Registers that are not named hold nil.
    public init(_ values: [String: String]) {
        usual = nil
        entries = values.map { Entry(register: $0.key, value: $0.value) }.sorted { $0.register < $1.register }
    }

    private subscript(register: String) -> String? {
        get {
            guard let entry = entries.first(where: { $0.register == register }) else { return usual }
            return entry.value
        }
        set {
            entries.removeAll { $0.register == register }
            guard newValue != usual else { return }
            let place = entries.firstIndex { $0.register > register } ?? entries.count
            entries.insert(Entry(register: register, value: newValue), at: place)
        }
    }

    public mutating func apply(_ call: Call) -> Answer {
        var found: Answer = []
        for access in call {
            switch access {
            case .read(let register): found.append(self[register])
            case .write(let register, let value): self[register] = value
            }
        }
        return found
    }

    public static func isObservation(_ call: Call) -> Bool { written(by: call).isEmpty }

    public static func separable(_ operations: [Operation<MultiRegister>]) -> [[Int]] {
        let seen = Set(operations.flatMap(found))
        return operations.indices.filter { seen.isDisjoint(with: written(by: operations[$0].call)) }
            .map { [$0] }.unionsByHalving
    }

    public static func tells(_ call: Call) -> Bool {
        call.contains { if case .read = $0 { true } else { false } }
    }

    public static func mayLead(from object: MultiRegister, to operation: Operation<MultiRegister>) -> Bool {
        found(by: operation).allSatisfy { object[$0.register] == $0.value }
    }

    /// Where a register does not hold what was found in it, somebody has yet to write that.
    public static func mayLead(by call: Call, to operation: Operation<MultiRegister>) -> Bool {
        found(by: operation).contains { call.contains(.write($0.register, $0.value)) }
    }

    public var storedBytes: Int { entries.count * MemoryLayout<Entry>.stride }

    private static func written(by call: Call) -> [Entry] {
        call.compactMap {
            if case .write(let register, let value) = $0 {
                Entry(register: register, value: value)
            } else {
                nil
            }
        }
    }

    /// What it has read of others: in registers that it had not written itself by then.
    private static func found(by operation: Operation<MultiRegister>) -> [Entry] {
        var answers = (operation.answer ?? [])[...]
        var own: [String] = []
        var found: [Entry] = []
        for access in operation.call {
            switch access {
            case .write(let register, _): own.append(register)
            case .read(let register):
                guard let value = answers.popFirst(), !own.contains(register) else { continue }
                found.append(Entry(register: register, value: value))
            }
        }
        return found
    }
}
