import NIOCore

/// Reloads an agent's configuration, and then calls `completion` on any thread with the reason for a failure, or
/// with nil.
package typealias ReloadHandler = @Sendable (_ completion: @escaping @Sendable (String?) -> Void) -> Void

extension ConsulCall {
    /// Handles an authorized `PUT /v1/agent/reload`, on the event loop.
    func reloadConfiguration() {
        // A client agent forwards the request only to have it authorized, and then reloads its own files.
        guard agent == nil, let reload = endpoint.server.settings.reload else {
            return respond(ConsulAnswer())
        }
        let eventLoop: any EventLoop = endpoint.eventLoop
        let call: NIOLoopBound<ConsulCall> = NIOLoopBound(self, eventLoop: eventLoop)
        reload { failure in
            eventLoop.execute {
                if let failure {
                    call.value.fail(ConsulFault(failure))
                } else {
                    call.value.respond(ConsulAnswer())
                }
                call.value.endpoint.flush()
            }
        }
    }
}

extension ConsulServer {
    /// Marks the requests with which this process registers the services and checks of its own configuration.
    package var ownRequestHeader: (name: String, value: String) { (Self.markHeader, ownMark) }

    static let markHeader: String = "X-Synod-Registration"
}
