import Automata

/// The commands of consecutive slots that a member has applied, for its change archive.
package struct AppliedCommands: Sendable {
    package struct Item: Equatable, Sendable {
        package let slot: UInt64
        /// The revision of the store after the command.
        package let revision: Int64
        package let unixMilliseconds: Int64
        package let link: CommandLink
        /// In the form of `EntryPayload`.
        package let payload: Payload

        package init(
            slot: UInt64, revision: Int64, unixMilliseconds: Int64, link: CommandLink, payload: Payload
        ) {
            (self.slot, self.revision, self.link) = (slot, revision, link)
            (self.unixMilliseconds, self.payload) = (unixMilliseconds, payload)
        }
    }

    /// A slot without an item held no command.
    package let slots: ClosedRange<UInt64>
    /// Of the last command before these slots.
    package let previous: CommandLink
    package let items: [Item]

    package init(slots: ClosedRange<UInt64>, previous: CommandLink, items: [Item]) {
        (self.slots, self.previous, self.items) = (slots, previous, items)
    }
}
