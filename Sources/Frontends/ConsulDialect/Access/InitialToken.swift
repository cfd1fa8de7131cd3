import Coordination
import Endpoints

/// Decides whether the initial management token of a server's settings is to be created.
///
/// A secret creates its token at most once, so a deleted token stays deleted. A document in the Consul state lists the
/// digests of the secrets that have been used, and travels with backups and snapshots.
///
/// A bootstrapped state without that list comes from HashiCorp's server or from an earlier release. A missing token may
/// have been deleted there, so the secret counts as used.
struct InitialToken {
    enum Status {
        case unset
        case pending
        case present
        case spent
    }

    private static let listName: String = "acl-initial-tokens"
    /// HashiCorp's server uses the same description.
    private static let description: String = "Initial Management Token"

    let status: Status
    private let secret: String
    private let reader: CatalogReader
    private let list: CatalogDocument?
    private let isListed: Bool
    private let isBootstrapped: Bool

    /// - Parameter secret: empty if the settings have none.
    init(secret: String, in reader: CatalogReader) throws {
        (self.secret, self.reader) = (secret, reader)
        list = try reader.document(.setting, Self.listName)
        isListed = list?.text.split(separator: " ").contains(Self.digest(of: secret)[...]) == true
        isBootstrapped = try reader.document(.setting, AccessDesk.beginning) != nil
        if secret.isEmpty {
            status = .unset
        } else if try reader.document(.token, alias: secret) != nil {
            status = .present
        } else {
            status = isListed || list == nil && isBootstrapped ? .spent : .pending
        }
    }

    /// The changes that create the token if it is pending. They fail together if this member's view was stale.
    func creation() throws -> [DocumentChange] {
        guard status == .pending else { return [] }
        let bootstrap: DocumentChange = .put(
            CatalogDocument(.setting, AccessDesk.beginning, text: ""), index: 0)
        return (isBootstrapped ? [] : [bootstrap]) + [
            .put(try AccessDesk.management(secret, Self.description), index: 0), try listing(),
        ]
    }

    /// The change that starts the list of a new cluster whose settings have no token.
    func emptyList() throws -> [DocumentChange] {
        status == .unset && list == nil && !isBootstrapped ? [try listing()] : []
    }

    /// The change that lists a secret which was used without `creation`. Nil if there is nothing to add.
    func lateListing() throws -> DocumentChange? {
        isListed || status == .unset || status == .pending ? nil : try listing()
    }

    private func listing() throws -> DocumentChange {
        var secrets: [String] = secret.isEmpty ? [] : [secret]
        if list == nil {
            // Other members may still have these in their settings.
            secrets += try reader.documents(.token).filter {
                $0.alias != secret && JSONValue.kept($0)["Description"] == .text(Self.description)
            }.map(\.alias)
        }
        let digests: [String] = (list.map { [$0.text] } ?? []) + secrets.map(Self.digest)
        return .put(
            CatalogDocument(.setting, Self.listName, text: digests.joined(separator: " ")),
            index: UInt64(list?.modified ?? 0))
    }

    private static func digest(of secret: String) -> String {
        Base64URL.encode(MessageCode.make(of: Array(secret.utf8), Array(listName.utf8)))
    }
}
