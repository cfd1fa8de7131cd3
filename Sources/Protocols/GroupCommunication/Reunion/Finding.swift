import Automata

/// The result of asking who is at an address.
package struct Finding<Address: Hashable & Sendable>: Hashable, Sendable {
    package enum Result: Hashable, Sendable {
        case there(Standing)
        /// The process that asked.
        case itself
        /// The machine refuses the connection, or the process there belongs to another group.
        case nobody
        /// No answer in time: there may be a process behind a cut, or one that stands still.
        case silent
    }

    package let address: Address
    package let result: Result

    package init(_ address: Address, _ result: Result) { (self.address, self.result) = (address, result) }

    package var isAnswer: Bool { result != .nobody && result != .silent }
    var standing: Standing? { if case .there(let standing) = result { standing } else { nil } }
}

/// Another member of the last view, as far as this process knows it.
package struct Seat<Address: Hashable & Sendable>: Hashable, Sendable {
    package let process: ProcessID
    package let address: Address?
    /// Empty where it was given none.
    package let name: String

    package init(_ process: ProcessID, at address: Address?, name: String) {
        (self.process, self.address, self.name) = (process, address, name)
    }
}
