import ArgumentParser
import CommandSupport

/// The value of `--listen`: `10.0.0.2:2391`, `proxy.example:2391` or `[::1]:2391`.
struct ListenAddress: ExpressibleByArgument, ExpressibleByStringLiteral, CustomStringConvertible, Sendable {
    let host: String
    let port: Int

    init?(argument: String) {
        guard !argument.hasSuffix("/"), let url = try? ServerURL("http://\(argument)"), !url.host.isEmpty
        else { return nil }
        (host, port) = (url.host, Int(url.port))
    }

    init(stringLiteral text: String) {
        guard let address = Self(argument: text) else { preconditionFailure("\(text) is not HOST:PORT") }
        self = address
    }

    var description: String { host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)" }
}
