import Coordination
import Member
import Synchronization
import Testing

@testable import ConsulDialect

/// A follower that reads an old view of the store until the service answers one of its requests.
private final class LaggingService: CoordinationService {
    private let whole: MemoryService
    let oldView = Mutex<(any OrderedView)?>(nil)
    let answerCount = Mutex(0)

    init(_ whole: MemoryService) { self.whole = whole }

    func openPort(deliver: @escaping @Sendable ([ServiceDelivery]) -> Void) -> any ServicePort {
        whole.openPort { [weak self] deliveries in
            self?.oldView.withLock { $0 = nil }
            self?.answerCount.withLock { $0 += deliveries.count }
            deliver(deliveries)
        }
    }

    func read<R>(_ body: (any OrderedReader) throws -> R) throws -> R {
        guard let view: any OrderedView = oldView.withLock({ $0 }) else { return try whole.read(body) }
        return try body(view)
    }

    var status: ServiceStatus {
        var status: ServiceStatus = whole.status
        if oldView.withLock({ $0 != nil }) { status.leaderID += 1 }
        return status
    }

    func openView() throws -> any OrderedView { try oldView.withLock { $0 } ?? whole.openView() }
    func note(failedReading error: any Error) {}
    var metrics: [ServiceMetric] { whole.metrics }
    var limits: ServiceLimits { whole.limits }
}

@Suite("A write on a member that lags") struct LaggingMemberTests {
    private static let secret = "00000000-0000-4000-8000-00000000000a"
    private static let accessor = "00000000-0000-4000-8000-00000000000b"

    private let world: ConsulWorld
    private let service: LaggingService

    init() throws {
        var lagging: LaggingService?
        func wrap(_ whole: MemoryService) -> any CoordinationService {
            lagging = LaggingService(whole)
            return lagging!
        }
        world = try ConsulWorld(service: wrap) { settings in
            settings.access.isOn = true
            settings.access.allowsByDefault = false
            settings.access.managementToken = "root"
        }
        service = try #require(lagging)
    }

    @discardableResult
    private func ask(_ method: String, _ path: String, _ body: String = "", as secret: String = "root") throws
        -> ConsulWorld.Answer
    {
        try world.ask(method, "/v1/\(path)?token=\(secret)", body)
    }

    /// Returns the ID of its policy.
    @discardableResult private func createToken() throws -> String {
        let rules = #"key_prefix \"\" { policy = \"write\" } service \"mine\" { policy = \"write\" }"#
        let policy = try ask("PUT", "acl/policy", #"{"Name":"app","Rules":"\#(rules)"}"#)
        let token =
            #"{"AccessorID":"\#(Self.accessor)","SecretID":"\#(Self.secret)","Policies":[{"Name":"app"}]}"#
        try #require(try ask("PUT", "acl/token", token).status == 200)
        return String(policy.body.split(separator: "\"")[3])
    }

    /// The member does not see the writes of `body`.
    private func lagBehind<R>(isDowngrading: Bool = false, _ body: () throws -> R) throws -> R {
        let port = world.service.openPort { _ in }
        port.submit(
            .command(
                ClusterSettings.command(setting: .downgradeTarget, to: isDowngrading ? "0.5" : nil).command),
            token: 0)
        port.flush()
        port.close()
        let view: any OrderedView = try world.service.openView()
        let result: R = try body()
        service.oldView.withLock { $0 = view }
        return result
    }

    @Test("is refused after its token or policy has been deleted", arguments: [true, false], [true, false])
    func revocation(deletesToken: Bool, isDowngrading: Bool) throws {
        let policy: String = try createToken()
        #expect(try ask("PUT", "kv/early", as: Self.secret).status == 200)
        let path: String = deletesToken ? "acl/token/\(Self.accessor)" : "acl/policy/\(policy)"
        #expect(try lagBehind(isDowngrading: isDowngrading) { try ask("DELETE", path).status } == 200)
        #expect(try ask("PUT", "kv/late", as: Self.secret).status == 403)
        #expect(try ask("GET", "kv/late").status == 404)
    }

    @Test("cannot end a session that the member does not know yet", arguments: [true, false])
    func unknownSession(isDowngrading: Bool) throws {
        try createToken()
        let created = try lagBehind(isDowngrading: isDowngrading) { try ask("PUT", "session/create") }
        let id = String(created.body.split(separator: "\"")[3])
        #expect(try ask("PUT", "session/destroy/\(id)", as: "").status == 403)
        #expect(try ask("GET", "session/info/\(id)").body.contains(id))
    }

    @Test("cannot replace a service that the member does not know yet", arguments: [true, false])
    func unknownService(usesTransaction: Bool) throws {
        try createToken()
        let node = #""Node":"n","Address":"127.0.0.1""#
        try ask("PUT", "catalog/register", "{\(node)}")
        _ = try lagBehind {
            try ask("PUT", "catalog/register", #"{\#(node),"Service":{"ID":"s","Service":"theirs"}}"#)
        }
        let mine = #""Service":{"ID":"s","Service":"mine"}"#
        let answer =
            usesTransaction
            ? try ask("PUT", "txn", #"[{"Service":{"Verb":"set","Node":"n",\#(mine)}}]"#, as: Self.secret)
            : try ask("PUT", "catalog/register", "{\(node),\(mine)}", as: Self.secret)
        #expect(answer.status == (usesTransaction ? 409 : 403))
        #expect(try ask("GET", "catalog/node/n").body.contains("theirs"))
    }

    @Test("cannot use a deleted token for an action outside the log")
    func agentToken() throws {
        let body =
            #"{"SecretID":"\#(Self.secret)","AccessorID":"\#(Self.accessor)","Policies":[{"Name":"global-management"}]}"#
        try #require(try ask("PUT", "acl/token", body).status == 200)
        #expect(try ask("PUT", "agent/token/default", #"{"Token":""}"#, as: Self.secret).status == 200)
        _ = try lagBehind { try ask("DELETE", "acl/token/\(Self.accessor)") }
        #expect(try ask("PUT", "agent/token/default", #"{"Token":""}"#, as: Self.secret).status == 403)
    }

    @Test("succeeds with a token that the member does not know yet")
    func newToken() throws {
        try ask("PUT", "kv/first")
        _ = try lagBehind { try createToken() }
        #expect(try ask("PUT", "kv/a", as: Self.secret).status == 200)
    }

    @Test("takes one round through the log if only other tokens have changed")
    func usualCase() throws {
        try createToken()
        try ask("PUT", "kv/first", as: Self.secret)
        _ = try lagBehind { try ask("PUT", "acl/token", "{}") }
        service.answerCount.withLock { $0 = 0 }
        #expect(try ask("PUT", "kv/a", as: Self.secret).status == 200)
        #expect(service.answerCount.withLock { $0 } == 1)
    }
}
