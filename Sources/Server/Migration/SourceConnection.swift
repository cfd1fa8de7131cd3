import AdminAPI
import CommandSupport
import Coordination
import TLS
import TextForms

/// Carries out the actions of `MigrationPlanner` against one product. The calls block, and a connection that has thrown is
/// not used again.
protocol SourceConnection: AnyObject {
    /// Copies for a short while, or for as long as the first copy takes.
    func follow() throws
    func verify() throws -> MigrationResult
    /// It is `done` if a fence can succeed.
    func prepare() throws -> MigrationPlanner.Outcome
    /// It is `done` once the source takes no more writes.
    func fence(attempt: UInt64) throws -> MigrationPlanner.Outcome
    /// Copies the rest, and returns what must take effect together with the end of the migration.
    func drain() throws -> ClosingChanges
    func release(attempt: UInt64, isLast: Bool) throws
}

extension SourceConnection {
    /// Fence agents lift their fences by themselves.
    func release(attempt: UInt64, isLast: Bool) throws {}
}

struct ClosingChanges {
    var items: [MigrationItem] = []
    /// 0 keeps the target's.
    var position: Int64 = 0
    /// For the operator.
    var notices: [String] = []
    /// The source's term; nil if it is unknown, or if clients do not see one.
    var term: UInt64?
    /// Nil unless the fenced source can still renew leases.
    var heldLeases: Set<LeaseID>?
}

struct MigrationFailure: Error, CustomStringConvertible {
    let description: String

    init(_ description: String) { self.description = description }

    init(diverged reason: String) {
        description =
            reason
            + "; it is another cluster, or has lost data. To follow it, abort and start again; after etcd, with a new, empty target"
    }

    init(_ error: any Error) {
        switch error {
        case let error as UsageError: description = error.message
        case let error as AdminFailure: description = error.message
        case let error as MemberCall.Failure: description = error.reason
        default: description = "\(error)"
        }
    }
}

func counted(_ count: Int, _ noun: String) -> String { "\(count) \(noun)\(count == 1 ? "" : "s")" }

/// Collects what a verification finds. It names the first differences and counts all.
struct Differences {
    private static let maxListed: Int = 20
    private static let maxNameBytes: Int = 200

    private var count: Int = 0
    private var lines: [String] = []

    mutating func add(_ name: [UInt8], _ problem: String) {
        count += 1
        guard count <= Self.maxListed else { return }
        let text: String = JSONValue(key: Array(name.prefix(Self.maxNameBytes))).adminEncoded
        lines.append("\(text): \(problem)")
    }

    mutating func add(_ name: [UInt8], isOnSource: Bool, isOnTarget: Bool) {
        add(name, !isOnSource ? "only on the target" : !isOnTarget ? "only on the source" : "differs")
    }

    /// - Parameter subject: what was compared.
    func result(_ subject: String) -> MigrationResult {
        let summary: String =
            count == 0 ? "no differences in" : "\(counted(count, "difference")) in a comparison of"
        return MigrationResult(
            isSuccess: count == 0, (["\(summary) \(subject)"] + lines).joined(separator: "\n"))
    }
}

extension MigrationSource {
    var usesTLS: Bool { !(caFile + certificateFile + keyFile).isEmpty }

    /// An address without a scheme uses TLS if a certificate file is given.
    package func urls() throws(UsageError) -> [ServerURL] {
        try endpoints.split(separator: ",").map { (text: Substring) throws(UsageError) in
            let url = try ServerURL(
                text.contains("://") ? String(text) : "\(usesTLS ? "https" : "http")://\(text)")
            guard url.isEncrypted || !usesTLS else {
                throw UsageError(
                    message:
                        "--source-cacert, --source-cert and --source-key need https, but \(text) has none")
            }
            return url
        }
    }

    func encryption(for url: ServerURL, protocols: [String] = []) throws -> TLSCaller? {
        guard url.isEncrypted else { return nil }
        let files: [String?] = [caFile, certificateFile, keyFile].map { $0.isEmpty ? nil : $0 }
        return try TLSCaller(
            authorities: files[0], certificate: files[1], key: files[2], protocols: protocols)
    }

    /// The password or token; empty if there is none.
    func password() throws -> String {
        passwordFile.isEmpty ? "" : try Secrets.password(inFile: passwordFile)
    }

    /// Nil unless the source has refused the credentials.
    func credentialsRemedy(for cause: String) -> String? {
        if cause.contains("quorum authentication failed") {
            return
                "Give the members credentials that the source accepts, in the JAAS section QuorumLearner or MigrationLearner."
        }
        guard
            ["user name is empty", "ermission denied", "ACL not found"].contains(where: { cause.contains($0) }
            )
        else { return nil }
        return switch SourceKind(rawValue: kind) {
        case .etcd?: "Give root's credentials with --source-user and --source-password-file."
        case .consul?: "Give a management token with --source-token-file."
        default: nil
        }
    }

    /// Throws for an address or file that can never work.
    package func check() throws {
        for url in try urls() { _ = try encryption(for: url) }
        _ = try password()
    }

    /// Tries every address, beginning with the one at `offset`.
    func firstAvailable<Connection>(from offset: Int = 0, _ connect: (ServerURL) throws -> Connection) throws
        -> Connection
    {
        let all: [ServerURL] = try urls()
        var reasons: [String] = []
        for index in all.indices {
            let url: ServerURL = all[(index + offset) % all.count]
            do { return try connect(url) } catch {
                let (address, reason): (String, String) = (
                    "\(url.host):\(url.port)", MigrationFailure(error).description
                )
                reasons.append(reason.contains(address) ? reason : "\(address): \(reason)")
            }
        }
        throw MigrationFailure(reasons.sorted().joined(separator: "; "))
    }
}
