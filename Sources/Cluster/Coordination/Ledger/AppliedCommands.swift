import Automata

/// The commands of consecutive slots that a member has applied, for its change archive.
package struct AppliedCommands: Sendable {
    package struct Item: Equatable, Sendable {
        package let slot: UInt64
        /// The revision of the store after the command.
        package let revision: Int64
        package let unixMilliseconds: Int64
        /// In the form of `EntryPayload`.
        package let payload: Payload

        package init(slot: UInt64, revision: Int64, unixMilliseconds: Int64, payload: Payload) {
            (self.slot, self.revision) = (slot, revision)
            (self.unixMilliseconds, self.payload) = (unixMilliseconds, payload)
        }
    }

    /// A slot without an item held no command.
    package let slots: ClosedRange<UInt64>
    package let items: [Item]

    package init(slots: ClosedRange<UInt64>, items: [Item]) { (self.slots, self.items) = (slots, items) }
}
