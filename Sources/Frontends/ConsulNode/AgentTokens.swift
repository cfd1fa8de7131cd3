import ConsulWire
import Synchronization

/// An agent's own ACL tokens: those of `acl.tokens`, as `PUT /v1/agent/token/` has changed them. Thread-safe.
package final class AgentTokens: Sendable {
    /// The names that the API accepts, with the key below `acl.tokens` that each stands for.
    private static let keys: [String: String] = [
        "default": "default", "acl_token": "default", "agent": "agent", "acl_agent_token": "agent",
        "agent_master": "agent_recovery", "acl_agent_master_token": "agent_recovery",
        "agent_recovery": "agent_recovery", "replication": "replication",
        "acl_replication_token": "replication",
        "config_file_service_registration": "config_file_service_registration", "dns": "dns",
    ]

    private let secrets: Mutex<[String: String]>

    package init(_ secrets: [String: String]) { self.secrets = Mutex(secrets) }

    package static func key(forName name: String) throws(ConsulFault) -> String {
        guard let key: String = keys[name] else {
            throw ConsulFault(.notFound, "Token \"\(name)\" is unknown")
        }
        return key
    }

    /// The body of a request that sets a token. The secret goes into HTTP headers.
    package static func secret(in body: [UInt8]) throws(ConsulFault) -> String {
        let secret: String = try RequestFields(body: body).text("Token") ?? ""
        guard secret.utf8.count <= 1024, secret.utf8.allSatisfy({ (0x20..<0x7F).contains($0) }) else {
            throw ConsulFault(.badRequest, "A token has up to 1024 printable ASCII characters")
        }
        return secret
    }

    package func set(_ key: String, to secret: String) { secrets.withLock { $0[key] = secret } }

    /// For requests that have no token.
    package var standard: String { first(of: "default") }
    /// For the agent's node.
    package var agent: String { first(of: "agent", "default") }
    package var dns: String { first(of: "dns", "default") }

    /// Whether it is the recovery token, which may control the agent even if the servers do not know it.
    package func isRecovery(_ secret: String) -> Bool {
        !secret.isEmpty && secret == first(of: "agent_recovery")
    }

    func registrationToken(for origin: LocalState.Origin?) -> String {
        if let token: String = origin?.token, !token.isEmpty { return token }
        return origin?.source == .file
            ? first(of: "config_file_service_registration", "default", "agent")
            : first(of: "default", "agent")
    }

    private func first(of keys: String...) -> String {
        secrets.withLock { (secrets: inout [String: String]) in
            keys.compactMap { secrets[$0] }.first { !$0.isEmpty } ?? ""
        }
    }
}
