/// A replicated state, with the outputs that its clients may not have seen. A command that comes again is not applied again.
///
/// The JSON form is stored in state directories, so every later release must read it.
struct ReplicaMachine<State: ReplicatedState>: Codable, Sendable {
    /// What is multicast for each operation.
    struct Request: Codable, Sendable {
        let client: UInt64
        let sequence: UInt64
        /// The client no longer waits for any operation before this one.
        let floor: UInt64
        /// Empty for a read. A list, because the command's own type may be optional.
        let commands: [State.Command]
    }

    private struct Client: Codable, Sendable {
        var floor: UInt64
        var lastUse: UInt64 = 0
        var outputs: [UInt64: [State.Output]] = [:]
    }

    /// Past this, the client that has been idle longest is forgotten.
    private static var clientLimit: Int { 4096 }

    private(set) var state: State
    private var clients: [UInt64: Client] = [:]
    private var requests: UInt64 = 0

    init(_ state: State) { self.state = state }

    /// One for each of the request's commands. Nil if the request has not been applied.
    func outputs(of client: UInt64, sequence: UInt64) -> [State.Output]? {
        clients[client]?.outputs[sequence]
    }

    mutating func apply(_ request: Request) {
        var client: Client = clients.removeValue(forKey: request.client) ?? Client(floor: request.floor)
        requests += 1
        client.lastUse = requests
        while client.floor < request.floor {
            client.outputs[client.floor] = nil
            client.floor = client.outputs.isEmpty ? request.floor : client.floor + 1
        }
        if request.sequence >= client.floor, client.outputs[request.sequence] == nil {
            client.outputs[request.sequence] = request.commands.map { state.apply($0) }
        }
        clients[request.client] = client
        guard clients.count > Self.clientLimit,
            let idle = clients.min(by: { $0.value.lastUse < $1.value.lastUse })
        else { return }
        clients[idle.key] = nil
    }
}
