import Coordination
import Endpoints
import TextForms

/// How somebody who has no token proves who he is: by a JSON Web Token that somebody else has signed.
struct LoginMethod {
    let name: String
    /// How long a token from here counts; 0 for as long as nobody logs out.
    let seconds: UInt64
    /// `local`, `global` or empty.
    let locality: String
    /// Nil if the keys are static.
    let keySource: RemoteKeySets.Source?
    private let keys: [String]
    private let algorithms: [String]
    private let issuer: String
    private let audiences: [String]
    /// What a claim is called in rules.
    private let (values, lists): ([CatalogPair], [CatalogPair])
    private let leeways: TokenClaims.Leeways

    /// Reads what a client has written, or what is kept.
    init(_ fields: RequestFields) throws(ConsulFault) {
        func invalid(_ text: String) -> ConsulFault { ConsulFault("Invalid Auth Method: \(text)") }
        name = try fields.text("Name") ?? ""
        guard !name.isEmpty, AccessPolicy.isName(name) else {
            throw invalid("invalid Name. Only alphanumeric characters, '-' and '_' are allowed")
        }
        let type = try fields.text("Type") ?? ""
        guard type == "jwt" else {
            throw invalid("Type should be one of: [jwt], and is \"\(type)\"")
        }
        let ttl = try fields.text("MaxTokenTTL") ?? ""
        guard let span = ttl.isEmpty ? 0 : GoDuration.nanoseconds(ttl), span >= 0 else {
            throw invalid("MaxTokenTTL is not a valid duration: \(ttl)")
        }
        seconds = UInt64(span / 1_000_000_000)
        let config = RequestFields(fields.value["Config"] ?? .null)
        locality = try fields.text("TokenLocality") ?? ""
        guard ["", "local", "global"].contains(locality) else {
            throw invalid("TokenLocality must be local or global")
        }
        guard try config.text("OIDCDiscoveryURL") ?? "" == "" else {
            throw invalid("OIDCDiscoveryURL is not supported; set JWKSURL to the provider's jwks_uri")
        }
        let url: String = try config.text("JWKSURL") ?? ""
        keySource =
            url.isEmpty
            ? nil : RemoteKeySets.Source(url: url, authorities: try config.text("JWKSCACert") ?? "")
        keys = try config.texts("JWTValidationPubKeys") ?? []
        guard keys.isEmpty != url.isEmpty else {
            throw invalid("exactly one of JWTValidationPubKeys and JWKSURL must be set")
        }
        let chosen = try config.texts("JWTSupportedAlgs") ?? []
        algorithms = chosen.isEmpty ? WebTokenKey.methods.filter { !$0.hasPrefix("HS") } : chosen
        issuer = try config.text("BoundIssuer") ?? ""
        audiences = try config.texts("BoundAudiences") ?? []
        var leeways = TokenClaims.Leeways()
        leeways.clockSkew = try Self.leeway("ClockSkewLeeway", in: config) ?? leeways.clockSkew
        leeways.expiration = try Self.leeway("ExpirationLeeway", in: config) ?? leeways.expiration
        leeways.notBefore = try Self.leeway("NotBeforeLeeway", in: config)
        self.leeways = leeways
        (values, lists) = (
            try config.pairs("ClaimMappings") ?? [], try config.pairs("ListClaimMappings") ?? []
        )
        for algorithm in algorithms {
            guard WebTokenKey.methods.contains(algorithm), !algorithm.hasPrefix("HS") else {
                throw invalid("\(algorithm) is not a supported public-key algorithm")
            }
        }
        for key in keys where !algorithms.contains(where: { Self.key(key, $0) != nil }) {
            throw invalid(
                "a key in JWTValidationPubKeys does not match the algorithms "
                    + algorithms.joined(separator: ", "))
        }
    }

    /// Returns seconds, or nil for the default. As in Consul, zero selects the default, a negative duration
    /// means no leeway, and a JSON number counts nanoseconds.
    private static func leeway(_ name: String, in config: RequestFields) throws(ConsulFault) -> Double? {
        let nanoseconds: Int64? =
            switch config.value[name] {
            case nil, .null?: 0
            case .text(let text)?: GoDuration.nanoseconds(text)
            case .number(let text)?: Int64(text)
            default: nil
            }
        guard let nanoseconds else {
            throw ConsulFault(
                "Invalid Auth Method: \(name) must be a duration such as \"30s\", or \"-1s\" for no leeway")
        }
        return nanoseconds == 0 ? nil : Double(max(0, nanoseconds)) / 1e9
    }

    private static func key(_ pem: String, _ algorithm: String) -> WebTokenKey? {
        try? WebTokenKey(method: algorithm, publicKey: Array(pem.utf8), privateKey: nil)
    }

    /// - Parameter name: as the path has it, where it does.
    static func document(_ fields: RequestFields, name: String?) throws(ConsulFault) -> CatalogDocument {
        let method = try LoginMethod(fields)
        _ = try method.keySource?.request()
        guard name == nil || name == method.name else {
            throw ConsulFault(.badRequest, "Auth method name in URL and body do not match")
        }
        var members: [JSONValue.Member] = [
            .init(name: "Name", value: .text(method.name)), .init(name: "Type", value: .text("jwt")),
            .init(name: "DisplayName", value: .text(try fields.text("DisplayName") ?? "")),
            .init(name: "Description", value: .text(try fields.text("Description") ?? "")),
        ]
        if method.seconds > 0 {
            members.append(
                .init(
                    name: "MaxTokenTTL", value: .text(GoDuration.text(Int64(method.seconds) * 1_000_000_000)))
            )
        }
        if !method.locality.isEmpty {
            members.append(.init(name: "TokenLocality", value: .text(method.locality)))
        }
        members.append(.init(name: "Config", value: fields.value["Config"] ?? .null))
        return CatalogDocument(.loginMethod, method.name.lowercased(), json: .members(members))
    }

    /// What rules may ask of the token: `value.NAME` and `list.NAME`. Nil if its times, issuer or audience are wrong.
    /// Throws for a claim that its mapping cannot represent whole, because a rule would then judge only a part of it.
    func attributes(of claims: TokenClaims, at now: Int64 = Int64(Timestamp.now)) throws(ConsulFault)
        -> JSONValue?
    {
        isMeant(claims, at: now) ? try mapped(claims) : nil
    }

    /// Nil unless the signature is valid.
    ///
    /// - Parameter fetched: the keys from `keySource`, in PEM.
    func signedClaims(of token: String, keys fetched: [String]? = nil) -> TokenClaims? {
        let header: JSONValue? = Base64URL.decode(token.prefix { $0 != "." }).flatMap {
            try? JSONReader.value(in: $0)
        }
        for algorithm in algorithms where header?["alg"] == .text(algorithm) {
            for key in fetched ?? keys {
                guard let bytes = Self.key(key, algorithm)?.claims(of: token),
                    let claims = TokenClaims(payload: bytes)
                else { continue }
                return claims
            }
        }
        return nil
    }

    private func isMeant(_ claims: TokenClaims, at now: Int64) -> Bool {
        claims.isValid(at: Double(now), leeways) && (issuer.isEmpty || claims.isIssued(by: issuer))
            && claims.isIntended(for: audiences)
    }

    private func mapped(_ claims: TokenClaims) throws(ConsulFault) -> JSONValue {
        var (single, multiple): ([JSONValue.Member], [JSONValue.Member]) = ([], [])
        for pair in values {
            let claim: JSONValue = claims[pair.name] ?? .null
            let text: String =
                claim == .null ? "" : try text(claim, of: pair.name, "ClaimMappings takes only single values")
            single.append(JSONValue.Member(name: pair.value, value: .text(text)))
        }
        for pair in lists {
            let claim: JSONValue = claims[pair.name] ?? .null
            let elements: [JSONValue] = if case .list(let elements) = claim { elements } else { [claim] }
            var texts: [String] = []
            for element in elements where element != .null {
                texts.append(
                    try text(element, of: pair.name, "ListClaimMappings takes only lists of single values"))
            }
            multiple.append(JSONValue.Member(name: pair.value, value: .texts(texts)))
        }
        return .object(["value": .members(single), "list": .members(multiple)])
    }

    private func text(_ value: JSONValue, of claim: String, _ rule: String) throws(ConsulFault) -> String {
        switch value {
        case .text(let text), .number(let text): return text
        case .flag(let flag): return "\(flag)"
        default:
            throw ConsulFault(
                .forbidden,
                "Permission denied: auth method \"\(name)\" cannot map the claim \"\(claim)\", because \(rule); "
                    + "map a list with ListClaimMappings, and a part of an object with a JSON pointer")
        }
    }
}
