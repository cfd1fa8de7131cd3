import Automata

/// Where a process listens: a name or an address, and a port.
public struct HostAddress: Hashable, Sendable, CustomStringConvertible, ExpressibleByStringLiteral {
    public var host: String
    public var port: Int
    /// For an error that names the address: what is wrong with it. It is no part of its value.
    private var remark: String?

    public init(_ host: String, _ port: Int) {
        self.host = host
        self.port = port
    }

    /// `10.0.0.2:7000`, `members.example:7000` or `[::1]:7000`; nil for anything else.
    public init?(_ text: String) {
        guard let colon = text.lastIndex(of: ":"), let port = UInt16(text[text.index(after: colon)...]) else {
            return nil
        }
        var host = text[..<colon]
        if host.hasPrefix("["), host.hasSuffix("]") {
            host = host.dropFirst().dropLast()
        } else if host.contains(":") {
            return nil
        }
        guard !host.isEmpty else { return nil }
        self.init(String(host), Int(port))
    }

    /// Only for what stands in a program.
    public init(stringLiteral text: String) {
        guard let address = HostAddress(text) else { preconditionFailure("\"\(text)\" is not HOST:PORT") }
        self = address
    }

    public var description: String { host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)" }

    public static func == (a: HostAddress, b: HostAddress) -> Bool { a.host == b.host && a.port == b.port }

    public func hash(into hasher: inout Hasher) {
        hasher.combine(host)
        hasher.combine(port)
    }

    func remarking(_ remark: String) -> HostAddress {
        var address = self
        address.remark = remark
        return address
    }

    /// Each with its remark.
    static func list(_ addresses: [HostAddress]) -> String {
        addresses.map { "\($0)" + ($0.remark.map { " (\($0))" } ?? "") }.joined(separator: ", ")
    }

    /// Whether it stands for every address of a machine, so that nobody else can use it.
    var isOfAny: Bool { host == "0.0.0.0" || host == "::" }
    /// Whether only processes of the same machine reach it.
    var isLoopback: Bool { host.hasPrefix("127.") || host == "::1" || host == "localhost" }
}
