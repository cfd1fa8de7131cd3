import CommandSupport
import NIOCore
import Runtime
import TextForms

/// One open port, as the table in the startup log shows it.
struct ListenerSummary: Sendable {
    enum Encryption: String, Sendable {
        case off = "no"
        case on = "yes"
        /// The client chooses.
        case optional
    }

    let name: String
    let address: String
    let encryption: Encryption
    /// The mechanisms that restrict clients; empty if the listener is open to all.
    var authentication: [String] = []
    /// False for a listener that offers no client API, such as the one for peers or for metrics.
    var servesData: Bool = true

    static let certificate: String = "client certificate"

    /// Whether only this machine can connect.
    var isLocal: Bool { ["127.", "localhost:", "[::1]:", "unix"].contains { address.hasPrefix($0) } }

    /// Whether other machines can connect without credentials.
    var isExposed: Bool { authentication.isEmpty && !isLocal }

    /// One summary for each address.
    static func rows(
        _ name: String, _ addresses: [SocketAddress]?, _ encryption: Encryption, _ authentication: [String],
        servesData: Bool = true
    ) -> [ListenerSummary] {
        (addresses ?? []).map {
            ListenerSummary(
                name: name, address: $0.hostAndPort, encryption: encryption, authentication: authentication,
                servesData: servesData)
        }
    }
}

/// The table of all listeners that a server logs at startup.
struct ListenerTable {
    let rows: [ListenerSummary]

    /// A heading and one aligned line for each listener. In a JSON log the columns are fields as well.
    var lines: [LogLine] {
        let heading = ["listener", "address", "TLS", "authentication"]
        let cells = rows.map {
            [
                $0.name, $0.address, $0.encryption.rawValue,
                $0.authentication.isEmpty ? "none" : $0.authentication.joined(separator: ", "),
            ]
        }
        let aligned: [LogLine] = TextTable.lines([heading] + cells).map { LogLine($0) }
        return [aligned[0]]
            + zip(aligned.dropFirst(), cells).map { line, row in
                zip(heading, row).reduce(line) { $0.with($1.0.lowercased(), .text($1.1)) }
            }
    }

    /// Nil unless some client listeners require authentication and others do not.
    var warning: String? {
        let clients = rows.filter(\.servesData)
        let open = clients.filter(\.authentication.isEmpty)
        guard !open.isEmpty, open.count < clients.count else { return nil }
        return "some listeners require authentication, but these do not: "
            + open.map { "\($0.name) on \($0.address)" }.joined(separator: ", ")
            + ". Any client that reaches them can use the data of their APIs. Secure them, or close them "
            + "with --apis or an empty listen flag."
    }
}
