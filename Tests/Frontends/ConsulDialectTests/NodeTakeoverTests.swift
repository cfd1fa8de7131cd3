import Coordination
import Endpoints
import NIOCore
import Testing

@testable import ConsulDialect

@Suite("An agent that registers the name of another agent's node") struct NodeTakeoverTests {
    /// A write that waits for a worker thread is carried out even if its client disconnects meanwhile.
    @Test("it is refused, also after it has disconnected", arguments: [false, true])
    func refused(hasDisconnected: Bool) throws {
        let world = try ConsulWorld()
        var node = CatalogNode(name: "web", address: "10.0.0.1")
        node.id = "00000000-0000-0000-0000-000000000001"
        var check = CatalogCheck(id: RemoteAgent.check)
        (check.status, check.type, check.span) = (CatalogCheck.passing, "ttl", 60_000)
        var owner = CatalogRegistration(node)
        owner.checks = [check]
        world.apply(.register(owner))

        let head = APIRequest(.PUT, "catalog/register").head
        let body = #"{"Node":"web","ID":"00000000-0000-0000-0000-000000000002","Address":"10.0.0.2"}"#
        let channel: any Channel = try world.client().channel
        let call = ConsulCall(
            ConsulRequest(head, path: "/v1/catalog/register", body: Array(body.utf8), isRPC: true),
            headers: head.headers, from: ClientOrigin(of: channel, isEncrypted: false).label,
            respondingTo: .rpc(channel, respond: { _ in }), world.server.endpoint(on: world.loop))
        if hasDisconnected { call.abandon() }
        let fault = #expect(throws: ConsulFault.self) { try RegistrationHandler(call: call).register() }
        #expect(fault?.text.hasPrefix("Node name web is reserved") == true)
    }
}
