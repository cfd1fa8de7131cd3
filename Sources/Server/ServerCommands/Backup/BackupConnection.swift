import CommandSupport
import Glibc
import ServerConfiguration
import TLS
import TextForms

/// Asks a running member for a backup.
struct BackupConnection {
    /// Who asks, where the cluster has users.
    struct User {
        var name: String
        var password: String
    }

    private static let path = "/synod/backup"

    private let call: MemberCall
    private let user: User?

    /// `endpoint`: a client URL, or what etcdctl takes for one, a host and a port.
    init(_ endpoint: String, encryption: () throws -> TLSCaller, user: User?) throws(UsageError) {
        let url = try ServerURL(endpoint.contains("://") ? endpoint : "http://\(endpoint)")
        // Plain HTTP must work on a machine that has no CA certificates.
        let caller: TLSCaller?
        do { caller = url.isEncrypted ? try encryption() : nil } catch {
            throw UsageError(message: "\(error)")
        }
        call = MemberCall(url: url, encryption: caller)
        self.user = user
    }

    /// Calls `write` with what the member sends, in order. Throws what that throws, and `UsageError`.
    func read(allowingStale: Bool, into write: @escaping ([UInt8]) throws -> Void) throws {
        do {
            let headers = try token().map { [("Authorization", $0)] } ?? []
            try call.send(
                .GET, Self.path + (allowingStale ? "?stale=true" : ""), headers: headers, into: write)
        } catch let failure as MemberCall.Failure {
            throw UsageError(message: "cannot take a backup from \(call.url.text): \(Self.explain(failure))")
        }
    }

    private static func explain(_ failure: MemberCall.Failure) -> String {
        // The admin API refuses the body of a login, and lists its routes for any other path.
        if ["the admin API", "/admin/v1"].contains(where: { failure.reason.contains($0) }) {
            return "this is the admin port. Use synod admin backup FILE --endpoint=URL, or name etcd's port"
        }
        guard failure.status == 404 else { return failure.reason }
        return "the server has no backup endpoint, so it is etcd or an older version of Synod"
    }

    /// Nil where nobody is named, and in a cluster that asks nobody who they are.
    private func token() throws -> String? {
        guard let user else { return nil }
        let request = JSONText.object([
            ("name", JSONText.string(user.name)), ("password", JSONText.string(user.password)),
        ])
        var answer: [UInt8] = []
        do {
            try call.send(.POST, "/v3/auth/authenticate", body: Array(request.utf8)) { answer += $0 }
        } catch let failure as MemberCall.Failure where failure.status != nil {
            let message = Self.field("error", of: failure.reason) ?? failure.reason
            if message.contains("authentication is not enabled") { return nil }
            let remedy: String =
                failure.status == 503
                ? "; a login needs a quorum. Without one, run synod admin backup --stale on a member" : ""
            throw MemberCall.Failure(status: failure.status, reason: message + remedy)
        }
        guard let token = Self.field("token", of: String(decoding: answer, as: UTF8.self)) else {
            throw MemberCall.Failure(reason: "the response to the authentication request has no token")
        }
        return token
    }

    private static func field(_ name: String, of json: String) -> String? {
        var reader = FormReader(json)
        guard case .map(let parts)? = try? reader.form() else { return nil }
        for index in stride(from: 0, to: parts.count - 1, by: 2) where parts[index].text == name {
            return parts[index + 1].text
        }
        return nil
    }
}

extension BackupConnection {
    /// As the flags say, which are those of etcdctl.
    init(_ values: FlagValues) throws(UsageError) {
        func encryption() throws -> TLSCaller {
            try TLSCaller(
                authorities: values.nonemptyText("cacert"), certificate: values.nonemptyText("cert"),
                key: values.nonemptyText("key"),
                verifies: !values.isTrue("insecure-skip-tls-verify"))
        }
        if ["cacert", "cert", "key"].contains(where: { values.nonemptyText($0) != nil }) {
            do { _ = try encryption() } catch { throw UsageError(message: "\(error)") }
        }
        var password: String? = values.nonemptyText("password")
        if let path: String = values.nonemptyText("password-file") {
            guard values.nonemptyText("user")?.contains(":") == false, password == nil else {
                throw UsageError(
                    message: "--password-file needs --user=NAME, and no other password", exitCode: 2)
            }
            password = try Secrets.password(inFile: path)
        }
        try self.init(
            values.nonemptyText("endpoint") ?? backupFlags[0].standard, encryption: encryption,
            user: values.nonemptyText("user").map { User($0, password: password) })
    }
}

extension BackupConnection.User {
    /// `NAME` or `NAME:PASSWORD`. Who gives no password is asked for it.
    fileprivate init(_ text: String, password: String?) {
        let parts = text.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
        name = String(parts[0])
        if let password = password ?? (parts.count > 1 ? String(parts[1]) : nil) {
            self.password = password
        } else {
            self.password = getpass("Password for \(name): ").map { String(cString: $0) } ?? ""
        }
    }
}
