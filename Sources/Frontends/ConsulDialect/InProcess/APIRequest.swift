import NIOHTTP1
import TextForms

/// A request of the HTTP API that has arrived in another protocol, from a client agent.
package struct APIRequest: Sendable {
    /// A permission for an operation on the whole cluster.
    package enum Privilege: Sendable { case operatorWrite, keyringRead, keyringWrite, aclWrite }

    package var method: HTTPMethod
    /// The part after `/v1/`, without percent-encoding. Only a key may be invalid UTF-8.
    package var path: [UInt8]
    package var body: [UInt8]
    /// Empty for the anonymous token. The server's default token never applies.
    package var token: String = ""
    /// The node of the agent, for the routes that depend on it. `token` is then the agent's token too.
    package var agent: String?
    /// If set, a rule of the token must grant it. The default policy does not count, and neither do disabled ACLs.
    package var privilege: Privilege?
    /// If set, the request must be for `acl/token/self`, and this takes the place of a successful response.
    package var lookup: TokenLookup?
    private var query: [String] = []

    package init(_ method: HTTPMethod, _ path: String, body: JSONValue? = nil) {
        (self.method, self.path, self.body) = (method, Array(path.utf8), body?.encoded() ?? [])
    }

    package mutating func add(parameter name: String, _ value: String = "") {
        query.append("\(name)=\(PercentEncoding.component.encode(value))")
    }

    var head: HTTPRequestHead {
        let target = String(decoding: PercentEncoding.path.encode(path), as: UTF8.self)
        var head = HTTPRequestHead(
            version: .http1_1, method: method, uri: "/v1/\(target)?\(query.joined(separator: "&"))")
        let secret: String = token.isEmpty ? AccessToken.anonymousSecret : token
        head.headers.add(name: "X-Consul-Token", value: secret)
        if token.isEmpty { head.headers.add(name: RemoteAgent.defaultTokenHeader, value: "true") }
        if let agent {
            head.headers.add(name: RemoteAgent.nodeHeader, value: agent)
            head.headers.add(name: RemoteAgent.tokenHeader, value: secret)
        }
        return head
    }
}
