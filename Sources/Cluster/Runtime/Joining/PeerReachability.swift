import Glibc
import Member

/// Whether a member of a running cluster could connect to a server. If none can, a bootstrap need not listen for one.
enum PeerReachability {
    /// How the local sockets of a running member start in `/proc/net/unix`; see `LocalBackups`.
    private static let memberSocketPrefix: String = "@synod-backup-"

    static func canBeContacted(_ options: ServerOptions) -> Bool {
        let urls: [PeerURL] = (options.listenPeerURLs + options.advertisePeerURLs).compactMap {
            try? PeerURL($0)
        }
        if urls.allSatisfy({ $0.port == 0 }) { return false }
        let isLocal: Bool = urls.allSatisfy {
            MembershipRules.Address(host: $0.host, isSecure: $0.isSecure).isLoopback
        }
        return !isLocal || mayHaveLocalMember()
    }

    /// Abstract sockets and loopback addresses both belong to a network namespace.
    private static func mayHaveLocalMember() -> Bool {
        guard let file = fopen("/proc/net/unix", "re") else { return true }
        defer { fclose(file) }
        var line = [CChar](repeating: 0, count: 512)
        while fgets(&line, Int32(line.count), file) != nil {
            if line.withUnsafeBufferPointer({ strstr($0.baseAddress!, memberSocketPrefix) != nil }) {
                return true
            }
        }
        return ferror(file) != 0
    }
}
