import Automata

/// What a member has checked on its own store before it proposed a command.
package enum Precondition: Hashable, Sendable {
    /// A row of `StoreTable.family` is as the member has read it.
    case row(Row)
    /// The read results of the command fit into a response; see `Space.responseFits`.
    case responseFits

    package struct Row: Hashable, Sendable {
        let key: [UInt8]
        /// How many bytes at the start of the value tell its versions apart; 0 if that takes all of them.
        let significantBytes: UInt8
        let digest: UInt64

        /// - Parameter value: nil if there is no such row.
        static func digest(of value: UnsafeRawBufferPointer?, significantBytes: UInt8) -> UInt64 {
            guard let value else { return 0 }
            let count: Int = significantBytes == 0 ? value.count : min(value.count, Int(significantBytes))
            var hash = StableHash()
            hash.combine(bytes: UnsafeRawBufferPointer(rebasing: value[..<count]))
            return hash.value.high | 1
        }
    }
}
