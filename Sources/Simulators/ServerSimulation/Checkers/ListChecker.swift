import Automata

/// Checks that a key is linearizable, and that no acknowledged write to it is lost.
///
/// Clients only append unique numbers to the key's value, with compare-and-swap. Every value therefore shows the order of all
/// writes before it, and no search is needed (Kingsbury and Alvaro, "Elle", VLDB 2020).
@Simulated final class ListChecker {
    /// What clients know at one moment.
    struct Knowledge {
        /// The longest value that a client has read, or written with success.
        var confirmed: String = ""
        /// The values that clients have tried to write and that were not refused, each with the value that it extends.
        var possible: [String: String] = [:]
    }

    private let name: String
    /// A restore sets it back.
    var knowledge = Knowledge()
    private(set) var acknowledgedWrites: Int = 0
    var onAcknowledgment: @Simulated () -> Void = {}
    private var lastNumber: Int = 0

    init(_ name: String) { self.name = name }

    /// Returns the value to write.
    func beginAppend(to base: String) -> String {
        lastNumber += 1
        let value: String = base + "\(lastNumber),"
        knowledge.possible[value] = base
        return value
    }

    func onAcknowledged(_ value: String) {
        acknowledgedWrites += 1
        onSeen(value, atLeast: "")
        onAcknowledgment()
    }

    func onRefused(_ value: String) {
        let base: String? = knowledge.possible.removeValue(forKey: value)
        if knowledge.confirmed.hasPrefix(value) {
            fail("the write of \(short(value)) was refused but applied")
        }
        if !knowledge.possible.values.contains(where: { $0 == base }) {
            fail("the write of \(short(value)) was refused, although nobody else has changed the key")
        }
    }

    /// - Parameter floor: What was confirmed when the read began, or what the same watcher saw before.
    func onSeen(_ value: String, atLeast floor: String) {
        World.fingerprint.combine(UInt64(value.utf8.count))
        guard value.hasPrefix(floor) else {
            fail("a client has read \(short(value)) after \(short(floor)) was confirmed")
        }
        guard value.isEmpty || knowledge.possible[value] != nil else {
            fail("a client has read \(short(value)), which was refused or never written in this history")
        }
        if knowledge.confirmed.hasPrefix(value) { return }
        guard value.hasPrefix(knowledge.confirmed) else {
            fail("the history has forked into \(short(value)) and \(short(knowledge.confirmed))")
        }
        World.trace("\(name) is \(short(value))")
        knowledge.confirmed = value
    }

    /// For a watch that promises every change.
    func onEvent(_ value: String, after previous: String) {
        onSeen(value, atLeast: previous)
        if knowledge.possible[value] != previous {
            fail("a watch went from \(short(previous)) to \(short(value))")
        }
    }

    private func short(_ value: String) -> String {
        value.count > 24 ? "[…\(value.suffix(24))]" : "[\(value)]"
    }

    private func fail(_ violation: String) -> Never { World.fail("\(name): \(violation)") }
}
