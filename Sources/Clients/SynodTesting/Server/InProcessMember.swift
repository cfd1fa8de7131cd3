import Automata
import Coordination
import Member
import Synchronization

/// The server's `MemberCore` on a store in memory, with a synchronous interface.
final class InProcessMember {
    private final class Inbox: Sendable {
        let deliveries: Mutex<[ServiceDelivery]> = Mutex([])
    }

    /// Receives what is for watches.
    var onDelivery: (ServiceDelivery) -> Void = { _ in }
    private(set) var service: MemoryService
    private(set) var port: any ServicePort
    private let timers: VirtualTimers
    private let inbox = Inbox()

    init(_ timers: VirtualTimers) throws {
        self.timers = timers
        (service, port) = try Self.start(on: MemoryStore(), timers, inbox)
    }

    deinit { port.close() }

    var now: Instant { timers.now }

    /// As a new leader does, the new core knows only what is in the store.
    func restart() throws {
        port.close()
        (service, port) = try Self.start(on: service.store, timers, inbox)
    }

    private static func start(on store: MemoryStore, _ timers: VirtualTimers, _ inbox: Inbox) throws
        -> (MemoryService, any ServicePort)
    {
        let service = try MemoryService(store: store) { timers.now }
        return (service, service.openPort { deliveries in inbox.deliveries.withLock { $0 += deliveries } })
    }

    func tick() {
        service.tick()
        flush()
    }

    func submit(_ request: ServiceRequest) -> Result<ServiceAnswer, ServiceError> {
        port.submit(request, token: 1)
        return flush() ?? .failure(.timedOut)
    }

    /// Carries out what was given to the port, and returns the response if there was a request.
    @discardableResult
    func flush() -> Result<ServiceAnswer, ServiceError>? {
        var response: Result<ServiceAnswer, ServiceError>?
        while true {
            port.flush()
            let deliveries: [ServiceDelivery] = inbox.deliveries.withLock { exchange(&$0, with: []) }
            guard !deliveries.isEmpty else { return response }
            for delivery in deliveries {
                if case .answer(_, let answer) = delivery { response = answer } else { onDelivery(delivery) }
            }
        }
    }
}
