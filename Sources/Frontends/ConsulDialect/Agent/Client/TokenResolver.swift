import NIOCore
import Synchronization

/// What a token may do with an agent, as a server tells a client agent.
struct ResolvedToken: Sendable {
    let rights: AccessRights
    /// In seconds since 1970; 0 for never.
    let expiry: UInt64

    private static let subjects: [AccessRules.Subject] = [.agent, .node, .service, .operators]

    var json: JSONValue {
        let rules: [JSONValue] = rights.rules(about: Self.subjects).map { (rule: AccessRules.Rule) in
            .object([
                "Subject": .text(rule.subject.rawValue),
                "Name": .text(String(decoding: rule.name, as: UTF8.self)),
                "Prefix": .flag(rule.isPrefix), "Level": .number(rule.level.rawValue),
            ])
        }
        return .object([
            "Holder": .text(rights.holder), "Default": .flag(rights.allowsByDefault),
            "Expiry": .number(expiry),
            "Rules": .list(rules),
        ])
    }
}

extension ResolvedToken {
    init(_ fields: RequestFields) throws(ConsulFault) {
        let rules: [AccessRules.Rule] = try fields.all("Rules").map(RequestFields.init).map {
            (rule: RequestFields) throws(ConsulFault) in
            guard let subject = AccessRules.Subject(rawValue: try rule.text("Subject") ?? ""),
                let level = AccessRules.Level(rawValue: UInt8(clamping: try rule.number("Level") ?? 0))
            else { throw ConsulFault("the server has sent an ACL rule that this agent does not know") }
            return AccessRules.Rule(
                subject: subject, name: Array((try rule.text("Name") ?? "").utf8),
                isPrefix: rule.value["Prefix"] == .flag(true), level: level)
        }
        rights = AccessRights(
            of: try fields.text("Holder") ?? "", rules: rules,
            allowsByDefault: fields.value["Default"] == .flag(true))
        expiry = UInt64(clamping: try fields.number("Expiry") ?? 0)
    }
}

/// Resolves the tokens of a client agent's requests at the servers, and caches the results. Thread-safe.
package final class TokenResolver: Sendable {
    package struct Settings: Sendable {
        /// What a token may do while no server can resolve it.
        package enum DownPolicy: Sendable { case allow, deny, extendCache }

        /// Holds until a server has said whether ACLs are enabled.
        package var expectsACLs: Bool = false
        package var ttl: TimeAmount = .seconds(30)
        package var downPolicy: DownPolicy = .extendCache

        package init() {}
    }

    private struct Entry {
        let token: ResolvedToken
        let aclIndex: Int64
        let resolvedAt: NIODeadline
    }

    private struct State {
        var entries: [String: Entry] = [:]
        var aclIndex: Int64 = 0
    }

    private static let maxEntries: Int = 4096

    private let settings: Settings
    private let agent: LocalAgent
    private let link: any ServerLink
    private let state: Mutex<State> = Mutex(State())

    package init(_ settings: Settings, agent: LocalAgent, link: any ServerLink) {
        (self.settings, self.agent, self.link) = (settings, agent, link)
    }

    var usesACLs: Bool { agent.serversUseACLs ?? settings.expectsACLs }

    /// A change of any token or policy ends the TTL of all entries.
    package func observe(_ report: HeartbeatReport) {
        agent.serversUseACLs = report.usesACLs
        state.withLock { $0.aclIndex = report.aclIndex }
    }

    /// The result fails with a `ConsulFault`.
    ///
    /// - Parameter hasServer: false spares the request the wait for a server that is known to be unavailable.
    func rights(of secret: String, hasServer: Bool, on loop: any EventLoop) -> EventLoopFuture<AccessRights> {
        guard usesACLs else { return loop.makeSucceededFuture(.unlimited) }
        let (known, aclIndex): (Entry?, Int64) = state.withLock { ($0.entries[secret], $0.aclIndex) }
        let cached: Entry? = known.flatMap {
            $0.token.expiry == 0 || $0.token.expiry > Timestamp.now ? $0 : nil
        }
        if let cached, cached.aclIndex == aclIndex, .now() - cached.resolvedAt < settings.ttl {
            return loop.makeSucceededFuture(cached.token.rights)
        }
        var request = ServerRequest(.GET, AgentProtocolRoute.rights.path, token: secret)
        request.timeout = .seconds(2)
        let response: EventLoopFuture<[UInt8]> =
            hasServer ? link.send(request) : loop.makeFailedFuture(ServerFailure.noServers)
        return response.hop(to: loop).flatMapThrowing { [self] (body: [UInt8]) in
            let token = try ResolvedToken(RequestFields(body: body))
            store(Entry(token: token, aclIndex: aclIndex, resolvedAt: .now()), for: secret)
            return token.rights
        }.flatMapErrorThrowing { [self] (error: any Error) in
            let failure = ServerFailure(error)
            guard failure.status != 403 else {
                store(nil, for: secret)
                throw ConsulFault(.forbidden, failure.reason)
            }
            if settings.downPolicy == .allow { return .unlimited }
            if settings.downPolicy == .extendCache, let cached { return cached.token.rights }
            throw ConsulFault(
                .forbidden, "Permission denied: no server can resolve the token (\(failure.reason))")
        }
    }

    private func store(_ entry: Entry?, for secret: String) {
        state.withLock { (state: inout State) in
            state.entries[secret] = entry
            guard state.entries.count > Self.maxEntries,
                let oldest: String = state.entries.min(by: { $0.value.resolvedAt < $1.value.resolvedAt })?.key
            else { return }
            state.entries[oldest] = nil
        }
    }
}
