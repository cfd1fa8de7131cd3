import NIOCore
import Synchronization

/// The endpoints of a dialect's server, one for each event loop that has connections. Any thread.
package final class EndpointTable<E: Endpoint>: Sendable {
    private let endpoints = Mutex<[ObjectIdentifier: (loop: any EventLoop, endpoint: E)]>([:])

    package init() {}

    package var all: [E] { endpoints.withLock { $0.values.map(\.endpoint) } }

    /// The endpoint of an event loop, which `make` makes where there is none yet.
    package func endpoint(on eventLoop: any EventLoop, make: () -> E) -> E {
        endpoints.withLock { endpoints in
            let key = ObjectIdentifier(eventLoop)
            if let known = endpoints[key] { return known.endpoint }
            let endpoint = make()
            endpoints[key] = (eventLoop, endpoint)
            return endpoint
        }
    }

    /// Calls `body` with each of them, on its event loop, and does not wait for it.
    package func each(_ body: @escaping @Sendable (E) -> Void) {
        for (loop, endpoint) in endpoints.withLock({ Array($0.values) }) { loop.execute { body(endpoint) } }
    }

    /// As `each`, and returns when it is done.
    package func eachInTurn(_ body: @escaping @Sendable (E) -> Void) async {
        for (loop, endpoint) in endpoints.withLock({ Array($0.values) }) {
            try? await loop.submit { body(endpoint) }.get()
        }
    }
}
