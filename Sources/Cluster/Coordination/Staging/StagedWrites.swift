/// The writes of a `StagingTransaction`, in a form that only their store knows.
package protocol StagedWrites: Sendable {}

/// A transaction that runs beside the store's writer. It reads the state at its beginning, and nobody else sees its writes.
package protocol StagingTransaction: OrderedTransaction {
    /// Ends the transaction.
    func finish() -> any StagedWrites
}

/// A transaction that can make staged writes its own, in a time that does not depend on their number.
package protocol PublishingTransaction: OrderedTransaction {
    /// The caller must know that the rows on which the writes depend have not changed.
    ///
    /// - Returns: false, without any effect, if they were staged for another store.
    func publish(_ writes: any StagedWrites) -> Bool
}
