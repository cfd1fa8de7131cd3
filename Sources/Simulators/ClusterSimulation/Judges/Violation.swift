/// A rule that was broken, and how.
package struct Violation: Error, Hashable, Sendable, CustomStringConvertible {
    package enum Rule: String, Hashable, Sendable {
        /// Two processes applied different entries in one slot, or one applied a slot out of turn.
        case agreement
        /// A process accepts, proposes or takes for chosen what it must not by the definition of Paxos.
        case acceptance
        /// A message left before what it says was durable.
        case durability
        /// A state machine is not in the state that the chosen entries give.
        case state
        /// A proposal was chosen twice, or although it was refused.
        case atMostOnce
        /// A read missed something that was known before it began, or a write came before it.
        case linearizability
        /// A session or a lock has broken a promise to its client.
        case session
        /// The state that a process shows contradicts itself.
        case invariant
        /// A process could not start from its own disk.
        case recovery
        /// After faults stopped something did not become well in time.
        case liveness
    }

    package let rule: Rule
    package let detail: String

    init(_ rule: Rule, _ detail: String) {
        self.rule = rule
        self.detail = detail
    }

    package var description: String { "\(rule.rawValue): \(detail)" }
}
