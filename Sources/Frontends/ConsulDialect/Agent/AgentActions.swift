import NIOCore

/// Does something that an operator has asked a server for, and then calls `completion` on any thread with the reason
/// for a failure, or with nil.
package typealias AgentAction = @Sendable (_ completion: @escaping @Sendable (String?) -> Void) -> Void

/// What `/v1/agent/` can make the process of a server or client agent do.
package struct AgentActions: Sendable {
    package var reload: AgentAction = { $0(nil) }
    /// Leaves the cluster. Nil if the process only stops.
    package var leave: AgentAction?
    package var join: @Sendable (_ address: String) -> AgentAction = { _ in
        { $0("this server was not started from Consul's configuration; start the other server with --join") }
    }

    package init() {}
}

extension EventLoop {
    /// The result fails with a `ConsulFault`.
    func run(_ action: AgentAction) -> EventLoopFuture<Void> {
        let promise: EventLoopPromise<Void> = makePromise()
        action { (failure: String?) in
            promise.completeWith(failure.map { .failure(ConsulFault($0)) } ?? .success(()))
        }
        return promise.futureResult
    }
}

extension ConsulServer {
    /// Marks the requests that this process sends to itself.
    package var ownRequestHeader: (name: String, value: String) { (Self.markHeader, ownMark) }

    static let markHeader: String = "X-Synod-Registration"
}
