import Replica

/// One history of a cluster. A bootstrap, a restore, a forced cluster and the creation of a standby each begin a new one.
///
/// The cluster ID alone does not identify a history: two restores of one backup have the same ID, and use the same slots and
/// possibly the same revisions for different writes.
package struct Timeline: Hashable, Sendable, CustomStringConvertible {
    package let clusterID: UInt64
    /// The nonce of the cluster's formation. It is nil for the files of release 0.4, which recorded none.
    package let nonce: UInt64?

    package init(clusterID: UInt64, nonce: UInt64?) { (self.clusterID, self.nonce) = (clusterID, nonce) }

    /// Reads `CLUSTER`, `CLUSTER.none` or `CLUSTER.NONCE`, in hexadecimal.
    package init?(_ text: Substring) {
        let parts: [Substring] = text.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count <= 2, let clusterID = UInt64(parts[0], radix: 16) else { return nil }
        self.init(clusterID: clusterID, nonce: parts.dropFirst().first.flatMap { UInt64($0, radix: 16) })
        guard parts.count == 1 || nonce != nil || parts[1] == "none" else { return nil }
    }

    package var description: String { nonce == nil ? inFileName + ".none" : inFileName }

    var inFileName: String {
        String(clusterID, radix: 16) + (nonce.map { "." + String($0, radix: 16) } ?? "")
    }

    /// How release 0.4 names the files of this cluster.
    var withoutNonce: Timeline { Timeline(clusterID: clusterID, nonce: nil) }

    /// When the timeline began. It is `Int.min` for a cluster that is older than release 0.5.
    var formationUnixSeconds: Int {
        nonce.flatMap { FormationStamp(nonce: $0) }.map { Int($0.unixMilliseconds / 1000) } ?? .min
    }

    /// Where the files are that this cluster wrote before its upgrade to release 0.5, if it is that old.
    var beforeUpgrade: Timeline? {
        nonce.flatMap { FormationStamp(nonce: $0) == nil ? withoutNonce : nil }
    }
}
