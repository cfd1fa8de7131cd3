/// A handler, or a step of request processing, that works on one call.
///
/// A conforming type is a struct whose only stored property is `call`. It therefore needs no allocation, and a closure
/// captures it as one reference. The call never stores such a value, except in closures that it drops when it ends.
protocol CallScoped {
    var call: ConsulCall { get }
}

extension CallScoped {
    var request: ConsulRequest { call.request }
    var caller: Caller { call.caller }
    var endpoint: ConsulEndpoint { call.endpoint }
    var datacenter: String { endpoint.server.settings.datacenter }
    /// The node that the request is about: that of its client agent, or else this server's.
    var nodeName: String { caller.agent ?? endpoint.server.settings.nodeName }

    var store: CallerStore { CallerStore(call: call) }
    var documents: DocumentStore { DocumentStore(call: call) }
    var runner: HandlerRunner { HandlerRunner(call: call) }
    var queryRunner: QueryRunner { QueryRunner(call: call) }
    var checks: WritePreconditions { WritePreconditions(call: call) }
    var audit: CallAudit { CallAudit(call: call) }
}
