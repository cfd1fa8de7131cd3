/// The claims of a JWT whose signature has been verified (RFC 7519).
///
/// Unlike the fields of a request, claim names and values are compared byte by byte. An identity provider may
/// let users choose some of their claims, and `User_Name` must not pass for `username`.
struct TokenClaims {
    /// The tolerances of an auth method for a token's time claims, in seconds.
    struct Leeways {
        /// Added to both ends of the validity period.
        var clockSkew: Double = 60
        /// The length of the validity period of a token without `exp`.
        var expiration: Double = 150
        /// The length of the validity period of a token with only `exp`. Nil means no limit.
        var notBefore: Double?
    }

    private let claims: JSONValue

    /// Returns nil unless the payload is a JSON object.
    init?(payload: [UInt8]) {
        guard let claims = try? JSONReader.value(in: payload), case .members = claims else { return nil }
        self.claims = claims
    }

    /// A token is never valid if it has no time claim, or a time claim that is not a number.
    func isValid(at now: Double, _ leeways: Leeways) -> Bool {
        var times: [Double?] = []
        for name in ["exp", "nbf", "iat"] {
            switch Self.member(name, of: claims) {
            case nil, .null?: times.append(nil)
            case .number(let text)?:
                guard let seconds = Double(text), seconds.isFinite else { return false }
                times.append(seconds)
            default: return false
            }
        }
        let stated = times[1...].compactMap { $0 }.max()
        guard let end = times[0] ?? stated.map({ $0 + leeways.expiration }) else { return false }
        let start = stated ?? leeways.notBefore.map { end - $0 } ?? -.infinity
        return start - leeways.clockSkew <= now && now <= end + leeways.clockSkew
    }

    func isIssued(by issuer: String) -> Bool {
        guard case .text(let text)? = Self.member("iss", of: claims) else { return false }
        return text.utf8.elementsEqual(issuer.utf8)
    }

    /// A token that names audiences is valid only for those (RFC 7519, section 4.1.3), so an auth method
    /// without bound audiences accepts only tokens that name none.
    func isIntended(for audiences: [String]) -> Bool {
        let named: [JSONValue]
        switch Self.member("aud", of: claims) {
        case nil, .null?: named = []
        case .list(let values)?: named = values
        case let value?: named = [value]
        }
        guard !named.isEmpty else { return audiences.isEmpty }
        return named.contains { value in
            guard case .text(let text) = value else { return false }
            return audiences.contains { $0.utf8.elementsEqual(text.utf8) }
        }
    }

    /// Returns the claim with that name. A name that starts with a slash is a JSON pointer (RFC 6901).
    subscript(name: String) -> JSONValue? {
        let slash = UInt8(ascii: "/")
        guard name.utf8.first == slash else { return Self.member(name, of: claims) }
        var value = claims
        for step in name.utf8.dropFirst().split(separator: slash, omittingEmptySubsequences: false) {
            guard let child = Self.child(String(decoding: step, as: UTF8.self), of: value) else { return nil }
            value = child
        }
        return value
    }

    private static func child(_ step: String, of value: JSONValue) -> JSONValue? {
        guard case .list(let elements) = value else {
            return member(step.replacing("~1", with: "/").replacing("~0", with: "~"), of: value)
        }
        // An index has no sign and no leading zeros.
        guard let index = Int(step), String(index) == step, elements.indices.contains(index) else {
            return nil
        }
        return elements[index]
    }

    private static func member(_ name: String, of value: JSONValue) -> JSONValue? {
        guard case .members(let members) = value else { return nil }
        return members.last { $0.name.utf8.elementsEqual(name.utf8) }?.value
    }
}
