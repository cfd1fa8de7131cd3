import Automata
import Multicast

/// The timestamps of a group's multicasts and what each process holds back, read off the messages and reports
/// of its cores.
struct HoldBackQueues {
    private struct Multicast {
        let text: String
        /// An entry for each process. In FIFO order only the sender's is carried, and the others are 0.
        let stamp: [UInt64]
    }

    private let names: [ProcessID]
    private let isCausal: Bool
    private var multicasts: [MulticastID: Multicast] = [:]
    /// By process, how many multicasts of each sender it has delivered.
    private var delivered: [[UInt64]]
    /// By process, what it has received and not delivered, in the order of arrival.
    private var held: [[MulticastID]]

    init(_ names: [ProcessID], isCausal: Bool) {
        self.names = names
        self.isCausal = isCausal
        delivered = names.map { _ in names.map { _ in 0 } }
        held = names.map { _ in [] }
    }

    private func place(_ id: MulticastID) -> Int { names.firstIndex(of: id.sender) ?? 0 }

    /// Returns the timestamp of a new multicast, in words. A message carries only the entries that have
    /// changed since its sender's last one.
    mutating func send(_ message: MulticastMessage) -> String? {
        guard case .data(let id, var payload) = message else { return nil }
        let previous = MulticastID(sender: id.sender, number: id.number - 1)
        var stamp = multicasts[previous]?.stamp ?? names.map { _ in 0 }
        stamp[place(id)] = id.number
        if isCausal, let carried = CausalMulticast.stamp(of: message) {
            for change in carried.stamp.changes { stamp[change.member] = change.count }
            payload = carried.payload
        }
        multicasts[id] = Multicast(text: payload.description, stamp: stamp)
        return timestamp(id)
    }

    /// Returns the multicast where it is new to the process.
    mutating func receive(_ message: MulticastMessage, at process: Int) -> MulticastID? {
        guard case .data(let id, _) = message, id.number > delivered[process][place(id)],
            !held[process].contains(id)
        else { return nil }
        held[process].append(id)
        return id
    }

    mutating func deliver(_ reports: [MulticastReport], at process: Int) {
        for case .delivered(let id, _) in reports {
            delivered[process][place(id)] += 1
            held[process].removeAll { $0 == id }
        }
    }

    // MARK: In words

    private static func text(_ vector: [UInt64]) -> String {
        "[" + vector.map(String.init).joined(separator: ",") + "]"
    }

    private func timestamp(_ id: MulticastID) -> String {
        isCausal ? Self.text(multicasts[id]?.stamp ?? []) : "#\(id.number)"
    }

    private func words(_ id: MulticastID) -> String { "\(multicasts[id]?.text ?? "\(id)") \(timestamp(id))" }

    func words(_ message: MulticastMessage) -> String {
        if case .data(let id, _) = message { words(id) } else { "\(message)" }
    }

    /// What must be delivered first. Nil where the multicast is not held back.
    func whyHeld(_ id: MulticastID, at process: Int) -> String? {
        guard held[process].contains(id), var needed = multicasts[id]?.stamp else { return nil }
        needed[place(id)] -= 1
        let lacking = names.indices.filter { needed[$0] > delivered[process][$0] }.map {
            "\(needed[$0]) of \(names[$0]) and has \(delivered[process][$0])"
        }
        return "it needs " + lacking.joined(separator: ", and ")
    }

    func lines(at process: Int) -> [String] {
        held[process].map { "\(words($0)): \(whyHeld($0, at: process) ?? "")" }
    }

    func state(at process: Int) -> String {
        let waiting = held[process].map { "\(timestamp($0)) of \($0.sender)" }.joined(separator: ", ")
        return "delivered \(Self.text(delivered[process]))"
            + (waiting.isEmpty ? "" : ", holds back \(waiting)")
    }
}
