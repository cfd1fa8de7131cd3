import Automata

/// A request has no usable response. A write may or may not have been applied.
struct RequestFailure: Error {
    let reason: String

    init(_ reason: String) { self.reason = reason }
}

/// A client program inside the simulator. After it has crashed, none of its tasks continues.
@Simulated final class ClientProcess {
    let name: String
    let machine: Machine
    /// The machines that it is configured to use.
    private(set) var servers: @Simulated () -> [Machine]
    private(set) var isAlive: Bool = true
    private(set) var usesClientAgent: Bool = false
    /// The server of its latest request.
    var latestServer: Machine?
    /// The server at which it has a request that waits for a lock.
    var waitsAt: Machine?
    /// A server that has not responded lately. New connections go to another.
    var avoided: Machine?
    var onNextRequest: (@Simulated (_ server: Machine) -> Void)?
    var onCrash: [@Simulated () -> Void] = []

    init(_ name: String, on machine: Machine, servers: @escaping @Simulated () -> [Machine]) {
        (self.name, self.machine, self.servers) = (name, machine, servers)
    }

    func anyServer() -> Machine {
        let others: [Machine] = servers().filter { $0 !== avoided }
        return World.random.element(others.isEmpty ? servers() : others)
    }

    /// Starts a program on the client's machine that ends with the client.
    @discardableResult
    func launch(_ arguments: [String]) -> Guest {
        let guest = Guest(arguments, on: machine)
        onCrash.append { guest.kill() }
        return guest
    }

    /// From now on, the client talks only to a Consul client agent on its own machine.
    func useClientAgent() {
        let hosts: String = servers().map(\.host).joined(separator: ",")
        launch([
            RunDirectory.server, "agent", "--join=\(hosts)", "--node=\(name)",
            "--listen=\(machine.host):\(API.consul.port)",
        ])
        (servers, usesClientAgent) = ({ [machine] in [machine] }, true)
    }

    /// Runs `body` again and again, with a pause after each failure.
    func loop(_ body: @escaping @Simulated () async throws -> Void) {
        Simulated.start { [self] in
            await wait(World.span(milliseconds: 0...300))
            while true {
                do { try await body() } catch {
                    World.trace("\(name) fails: \((error as? RequestFailure)?.reason ?? "\(error)")")
                    await wait(World.span(milliseconds: 100...1000))
                }
            }
        }
    }

    func wait(_ span: TimeSpan) async { _ = await wait(on: Condition(), until: World.now + span) { false } }

    func wait(on condition: Condition, until deadline: Instant, _ holds: @Simulated () -> Bool) async -> Bool
    {
        let result: Bool = await condition.wait(until: deadline, holds)
        if !isAlive { await withUnsafeContinuation { (_: UnsafeContinuation<Void, Never>) in } }
        return result
    }

    func crash() {
        isAlive = false
        for action in onCrash { action() }
    }
}
