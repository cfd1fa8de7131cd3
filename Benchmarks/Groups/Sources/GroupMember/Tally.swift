import Hosting
import Synchronization

/// A state that shows which multicasts went into it: for each sender the stretches of its numbers.
final class Tally: Sendable {
    private let stretches = Mutex<[Substring: [ClosedRange<Int>]]>([:])

    /// A multicast is `SENDER.NUMBER`. False where it, or a later one of its sender, is there already.
    func add(_ multicast: Payload) -> Bool {
        let words = "\(multicast)".split(separator: ".")
        guard words.count == 2, let number = Int(words[1]) else { return false }
        return stretches.withLock { all in
            let last = all[words[0]]?.last
            guard number > last?.upperBound ?? 0 else { return false }
            let goesOn = last?.upperBound == number - 1
            if goesOn { all[words[0]]?.removeLast() }
            all[words[0], default: []].append((goesOn ? last?.lowerBound ?? number : number)...number)
            return true
        }
    }

    /// `SENDER:FIRST:LAST` for each stretch, with blanks between them.
    var state: Payload {
        get {
            let words = stretches.withLock { $0 }.sorted { $0.key < $1.key }.flatMap { sender, stretches in
                stretches.map { "\(sender):\($0.lowerBound):\($0.upperBound)" }
            }
            return Payload(words.joined(separator: " "))
        }
        set {
            var all: [Substring: [ClosedRange<Int>]] = [:]
            for parts in "\(newValue)".split(separator: " ").map({ $0.split(separator: ":") }) {
                guard parts.count == 3, let first = Int(parts[1]), let last = Int(parts[2]) else { continue }
                all[parts[0], default: []].append(first...last)
            }
            stretches.withLock { $0 = all }
        }
    }
}
