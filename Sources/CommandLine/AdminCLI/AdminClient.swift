import AdminAPI
import CommandSupport
import Glibc
import NIOHTTP1
import Runtime
import TLS
import TextForms

/// A response of the admin API, which has the properties of its body.
@dynamicMemberLookup
package struct AdminResponse<Body: AdminMessage> {
    /// For `--json`, which also prints the fields of a later release.
    let json: JSONValue
    let body: Body

    package subscript<Value>(dynamicMember path: KeyPath<Body, Value>) -> Value { body[keyPath: path] }
}

/// Sends requests to the admin API of one member.
package struct AdminClient {
    private enum Target {
        case directory(String)
        /// An abstract socket, by the name that `/proc/net/unix` lists.
        case socket(String)
        case network(ServerURL, TLSCaller?)
    }

    private static let responseBytesLimit: Int = 256 << 20
    private static let valueEncoding = PercentEncoding(lowercase: true) { _ in false }

    private let target: Target
    private var headers: [(String, String)] = []

    private init(_ target: Target) { self.target = target }

    package init(_ url: ServerURL, encryption: TLSCaller?, authorization: String?) {
        (target, headers) = (.network(url, encryption), authorization.map { [("Authorization", $0)] } ?? [])
    }

    package init(_ flags: AdminFlags) throws {
        guard let endpoint: String = flags["endpoint"] else {
            if let flag: String = ["user", "password-file", "cacert", "cert", "key"].first(where: {
                flags[$0] != nil
            }) {
                throw UsageError(message: "--\(flag) applies only to --endpoint", exitCode: 2)
            }
            target = try flags["data-dir"].map(Target.directory) ?? Self.onlyLocalMember()
            return
        }
        guard flags["data-dir"] == nil else {
            throw UsageError(message: "--endpoint and --data-dir cannot be used together", exitCode: 2)
        }
        let wantsTLS: Bool = ["cacert", "cert", "key"].contains { flags[$0] != nil }
        let url = try ServerURL(
            endpoint.contains("://") ? endpoint : "\(wantsTLS ? "https" : "http")://\(endpoint)")
        guard url.isEncrypted || !wantsTLS else {
            throw UsageError(message: "--cacert, --cert and --key need an https endpoint", exitCode: 2)
        }
        let caller: TLSCaller? =
            url.isEncrypted
            ? try TLSCaller(authorities: flags["cacert"], certificate: flags["cert"], key: flags["key"]) : nil
        target = .network(url, caller)
        headers =
            try Self.login(flags).map {
                [("Authorization", "Basic " + String(decoding: Base64.encode(Array($0.utf8)), as: UTF8.self))]
            } ?? []
    }

    /// `NAME:PASSWORD`.
    private static func login(_ flags: AdminFlags) throws(UsageError) -> String? {
        guard let user: String = flags["user"] else {
            guard flags["password-file"] == nil else {
                throw UsageError(message: "--password-file needs --user", exitCode: 2)
            }
            return nil
        }
        if let path: String = flags["password-file"] {
            return user + ":" + (try Secrets.password(inFile: path))
        }
        return user.contains(":")
            ? user : user + ":" + (getpass("Password for \(user): ").map { String(cString: $0) } ?? "")
    }

    private static func onlyLocalMember() throws -> Target {
        // The sockets of other programs can have names that are not UTF-8.
        let table: [UInt8] = try ProcessInput.bytes(of: "/proc/net/unix")
        let lines: [Substring] = String(decoding: table, as: UTF8.self).split(separator: "\n")
        let sockets: [String] = Set(lines.compactMap { $0.split(separator: " ").last.map(String.init) })
            .filter { $0.hasPrefix(AdminSocket.listedPrefix) }.sorted()
        guard let first: String = sockets.first else {
            throw UsageError(
                message: "no member is running on this machine; start one, or name one with --endpoint")
        }
        guard sockets.count > 1 else { return .socket(first) }
        let directories: [String] = sockets.prefix(9).compactMap { (socket: String) -> String? in
            let status: AdminResponse<AdminStatus>? = try? AdminClient(.socket(socket)).request(
                .GET, "status", patienceSeconds: 5)
            return status?.members.first { $0.name == status?.member }?.dataDirectory
        }
        throw UsageError(
            message: "\(sockets.count) members are running on this machine; choose one with --data-dir"
                + directories.sorted().map { "\n  --data-dir=" + printable($0) }.joined())
    }

    package func request<Body: AdminMessage>(
        _ method: HTTPMethod, _ route: String, _ parameters: [String: String?] = [:],
        patienceSeconds: Int64 = 30
    ) throws -> AdminResponse<Body> {
        let json: JSONValue = try send(method, route, parameters, patienceSeconds: patienceSeconds)
        return AdminResponse(json: json, body: try Body(json: json))
    }

    func status() throws -> AdminResponse<AdminStatus> { try request(.GET, "status") }

    package func send(
        _ method: HTTPMethod, _ route: String, _ parameters: [String: String?] = [:],
        patienceSeconds: Int64 = 30
    )
        throws -> JSONValue
    {
        var body: [UInt8] = []
        try stream(method, route, parameters, patienceSeconds: patienceSeconds) {
            body += $0
            guard body.count <= Self.responseBytesLimit else {
                throw UsageError(message: "the response is too large")
            }
        }
        guard let response = JSONValue(decoding: body), case .members = response else {
            throw notAdminAPI
        }
        return response
    }

    package func upload(_ route: String, _ body: [UInt8], patienceSeconds: Int64) throws {
        try stream(.POST, route, body: body, patienceSeconds: patienceSeconds) { _ in }
    }

    package func stream(
        _ method: HTTPMethod, _ route: String, _ parameters: [String: String?] = [:], body: [UInt8] = [],
        patienceSeconds: Int64,
        into write: @escaping ([UInt8]) throws -> Void
    ) throws {
        var call: MemberCall = try makeCall()
        call.patienceSeconds = patienceSeconds
        let query: [String] = parameters.compactMapValues(\.self).sorted { $0.key < $1.key }.map {
            "\($0.key)=\(Self.valueEncoding.encode($0.value))"
        }
        let path: String = "/admin/v1/" + route + (query.isEmpty ? "" : "?" + query.joined(separator: "&"))
        do {
            try call.send(method, path, headers: headers, body: body, into: write)
        } catch let failure as MemberCall.Failure {
            if let reported: AdminFailure = JSONValue(decoding: Array(failure.reason.utf8)).flatMap(
                AdminFailure.init(response:))
            {
                throw reported
            }
            // That response lists all routes, and is cut off before the end of its JSON.
            if failure.status == 404, failure.reason.firstRange(of: "no such route") != nil {
                throw AdminFailure(status: 404, "the member's release does not have the route \(route)")
            }
            guard failure.status != 404 else { throw notAdminAPI }
            guard case .network(let url, _) = target else {
                throw UsageError(
                    message:
                        "the local member did not answer: \(failure.reason). Check that it is not frozen, and run this "
                        + "command as root or as the server's user")
            }
            throw UsageError(message: "the request to \(url.text) failed: \(failure.reason)")
        }
    }

    private var notAdminAPI: UsageError {
        UsageError(
            message:
                "the endpoint does not serve the admin API; use the address in the member's --listen-admin")
    }

    private func makeCall() throws -> MemberCall {
        switch target {
        case .network(let url, let caller): return MemberCall(url: url, encryption: caller)
        case .socket(let name): return MemberCall(url: try ServerURL("unix://" + name), encryption: nil)
        case .directory(let path):
            // A server that runs from Consul's or ZooKeeper's configuration keeps its data in a subdirectory.
            let sockets: [AdminSocket] = [path, path + "/synod"].compactMap { AdminSocket(directory: $0) }
            guard !sockets.isEmpty else {
                throw UsageError(message: "cannot read \(path): it is missing or not accessible")
            }
            for socket in sockets {
                guard let descriptor: Int32 = socket.connect() else { continue }
                var call = MemberCall(url: ServerURL(host: "localhost", port: 0), encryption: nil)
                call.connectedSocket = descriptor
                return call
            }
            throw UsageError(
                message:
                    "no member is running in \(path), or it has not found its cluster yet; see its log"
            )
        }
    }
}
