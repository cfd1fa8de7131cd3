/// A deterministic state machine for `ReplicatedObject`. States, commands and outputs travel as JSON.
public protocol ReplicatedState: Codable, Sendable {
    associatedtype Command: Codable & Sendable
    associatedtype Output: Codable & Sendable

    /// Every member applies the same commands in the same order, so the effect and the output must depend on nothing
    /// else: no clock, no random numbers, and no iteration order of a `Set` or a `Dictionary`.
    mutating func apply(_ command: Command) -> Output
}

/// Why an operation of a `ReplicatedObject` has no result.
public struct ReplicaError: Error, Hashable, Sendable, CustomStringConvertible {
    /// If true, the command may have been applied, or may still be applied once. If false, it never will be.
    public let isOutcomeUnknown: Bool
    public let reason: String

    public var description: String {
        reason + (isOutcomeUnknown ? "; the outcome is unknown" : "; nothing was changed")
    }
}
