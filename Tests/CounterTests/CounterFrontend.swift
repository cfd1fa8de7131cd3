import Coordination
import Listening
import NIOCore
import Runtime

@testable import CommandSupport
@testable import ServerConfiguration
@testable import ServerHost

/// The counters' place at the front door.
struct CounterFrontend: Frontend {
    static var flags: [ServerFlag] {
        [
            ServerFlag(
                name: "listen-counters", section: .init(title: "Counters"), kind: .text, standard: "",
                help: "Where counters are served: HOST:PORT.")
        ]
    }

    let addresses: [ServerURL]

    init(_ values: FlagValues, _ context: inout FrontendContext) throws(UsageError) {
        addresses = try values.socketAddresses("listen-counters")
    }

    var isWanted: Bool { !addresses.isEmpty }

    /// No other server than that of a test has the space.
    mutating func fit(_ options: inout ServerOptions) { options.families.append(CounterSpace.self) }

    func listen(
        on loops: any EventLoopGroup, notice: @escaping @Sendable (String) -> Void
    ) async throws -> any FrontDoor {
        let slot = ServerSlot<CounterServer>()
        var options = ClientListener.Options()
        options.acceptsAtOnce = false
        let listener = try await ClientListener.bind(
            to: addresses.map { try $0.address }, group: loops, options: options
        ) { try slot.server.configure($0) }
        return CounterDoor(listener: listener, slot: slot)
    }
}

struct CounterDoor: FrontDoor {
    let listener: ClientListener
    let slot: ServerSlot<CounterServer>

    var welcome: Welcome? {
        Welcome(clients: "counters", address: listener.localAddresses[0].port.map { "127.0.0.1:\($0)" } ?? "")
    }
    var listeners: [ClientListener] { [listener] }
    var waitsForCluster: Bool { true }

    func summaries(of service: any CoordinationService) -> [ListenerSummary] {
        ListenerSummary.rows("counters", listener.localAddresses, .off, [])
    }

    func open(_ service: any CoordinationService, on loop: any EventLoop) async throws {
        slot.open(CounterServer(service))
        try await listener.accept()
    }

    func drain(limit: Duration) async { await listener.drain(limit: limit) }

    func close() async {
        await slot.serverIfOpen?.stop()
        await listener.stop(grace: .zero)
    }
}
