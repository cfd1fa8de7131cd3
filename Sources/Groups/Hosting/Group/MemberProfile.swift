import Automata

/// A member's description, from its `HostSettings`.
public struct MemberProfile: Hashable, Sendable {
    public let process: ProcessID
    /// Its address where it was given none.
    public let name: String
    /// Where other members reach it.
    public let address: HostAddress
    public let role: String
    public let tags: [String: String]
    public let precedence: UInt64

    init(_ entry: HostEntry) {
        (process, name, address) = (entry.process, entry.name, entry.address)
        (role, tags, precedence) = (entry.about.role, entry.about.tags, entry.about.precedence)
    }
}
