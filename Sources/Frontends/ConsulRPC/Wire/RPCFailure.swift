/// An error as an agent receives it. Agents recognize errors by their text.
struct RPCFailure: Error, Equatable, CustomStringConvertible {
    static let mesh = RPCFailure("Synod does not support the service mesh")
    /// An agent repeats the call on another server, even a write.
    static let noLeader = RPCFailure("No cluster leader")

    let description: String

    init(_ description: String) { self.description = description }
}
