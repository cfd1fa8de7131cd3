import Coordination

extension ConsulCall {
    /// What a read has found, and what to wait for where that is not newer than what the client knows.
    struct Finding: Sendable {
        var answer: ConsulAnswer
        /// As the client is told.
        var index: Int64
        /// When what was asked for has changed last. That of something absent is not the index that is told.
        var changed: Int64
        var watched: KeyRange
        var tells = Told.all
        /// False if the body was dropped because the request was expected to go on waiting.
        var hasBody: Bool = true

        func isNewer(than known: UInt64) -> Bool { changed > 0 && UInt64(changed) > known }

        /// Of the read itself, in headers.
        enum Told: Sendable { case all, consistency, contact, index, nothing }
    }

    typealias Read = @Sendable (SeenCatalog, WorkAllowance?) throws -> Finding
}
