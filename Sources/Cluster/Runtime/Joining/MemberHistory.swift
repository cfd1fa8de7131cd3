import Glibc
import WriteAheadLog

/// What a data directory says about its member before a server has opened it.
package enum MemberHistory {
    /// Whether the directory's member has left its cluster, and so cannot start again.
    package static func hasLeft(directory: String) -> Bool {
        access("\(directory)/\(LifecycleFiles.left)", F_OK) == 0
    }

    /// The name that the directory's member had when the directory was created.
    ///
    /// - Parameter read: returns the text of a file.
    package static func initialName(directory: String, read: (String) throws -> String) -> String? {
        let path: String = "\(directory)/\(DataDirectory.identityName)"
        guard let owner = try? DataDirectory.Identity(decoding: Array(read(path).utf8), path: path) else {
            return nil
        }
        return members(in: "\(directory)/\(FirstMembers.fileName)", read)?.first {
            $0.id.rawValue == owner.memberID
        }?.name
    }

    /// Whether another member had an `http` peer URL when the directory was last used.
    package static func hasPlaintextPeers(directory: String, read: (String) throws -> String) -> Bool {
        let path: String = "\(directory)/\(KnownPeers.fileName)"
        let peers: [Identity.Member]? = members(
            in: access(path, F_OK) == 0 ? path : "\(directory)/\(FirstMembers.fileName)", read)
        return PeerURL.valid(in: peers?.flatMap(\.peerURLs) ?? []).contains { !$0.isSecure }
    }

    private static func members(in path: String, _ read: (String) throws -> String) -> [Identity.Member]? {
        try? FirstMembers(decoding: Array(read(path).utf8), path: path).members
    }
}
