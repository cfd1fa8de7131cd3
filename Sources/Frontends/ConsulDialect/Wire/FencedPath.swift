/// The path `/v1/fence/TOKEN/KEY`, which writes or deletes a key unless a later holder has locked it.
///
/// The token is part of the path because HashiCorp's agent drops a parameter that it does not know, and applies the
/// write. To a path that it does not know, it responds with 404.
struct FencedPath {
    static let prefix: String = "/v1/fence/"

    let token: String
    let key: String

    /// Returns nil for any other path.
    init?(_ path: String) {
        guard path.utf8.starts(with: Self.prefix.utf8) else { return nil }
        let rest: Substring.UTF8View = path.utf8.dropFirst(Self.prefix.utf8.count)
        let digits: Substring.UTF8View = rest.prefix { (0x30...0x39).contains($0) }
        guard !digits.isEmpty, rest.dropFirst(digits.count).first == UInt8(ascii: "/") else { return nil }
        token = String(decoding: digits, as: UTF8.self)
        key = String(decoding: rest.dropFirst(digits.count + 1), as: UTF8.self)
    }

    /// The path of the same key without a token.
    var plainPath: String { "/v1/kv/" + key }
}
