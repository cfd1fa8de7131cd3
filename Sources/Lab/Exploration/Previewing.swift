import ModelChecking

/// A run that says what each choice would change, before it is taken.
package protocol Previewing {
    /// By the number of the choice, the parts of the state that would be different.
    var changes: [Int: [String]] { get }
}

extension SteeredRun: Previewing {
    package var changes: [Int: [String]] {
        let before = model.parts(of: state)
        var changes: [Int: [String]] = [:]
        for (number, _, after) in next {
            changes[number] = model.parts(of: after).filter { !$0.isOfNetwork && !before.contains($0) }.map(
                \.line)
        }
        return changes
    }
}

extension StatePart {
    var line: String { name == StatePart.whole ? text : "\(name): \(text)" }

    /// A `ProcessSystem` lists its messages under these names, and the diagram draws them already.
    var isOfNetwork: Bool { name == "under way" || name.hasPrefix("sent by ") }
}
