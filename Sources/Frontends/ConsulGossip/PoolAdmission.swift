import Serf

/// Decides which members may share a gossip pool with a server.
///
/// A client agent sends its requests to any live server of its pool. With servers of two clusters in one pool, two clients
/// could hold the same lock. So a server joins no such pool, and leaves one that becomes such a pool. The one exception is a
/// recovered cluster, which takes the pool over from the cluster that it replaces.
package struct PoolAdmission: Sendable {
    package static let clusterTag: String = "synod_cluster"
    /// Servers of release 0.5 have neither of these two.
    static let formationTag: String = "synod_formation"
    static let predecessorsTag: String = "synod_replaces"
    /// All tags of a member must fit into 512 bytes.
    private static let maxTaggedPredecessors: Int = 4

    var datacenter: String = ""
    var cluster: String = ""
    /// The gossip addresses of this cluster's servers, by name. An entry with such an address and other tags describes a
    /// process that no longer runs.
    var ownAddresses: [String: SerfAddress] = [:]
    /// The node IDs of the servers that a cutover has just stopped, which the agents have not noticed yet.
    var fencedIDs: [String] = []
    /// The nonces of this cluster's formation and of those that it has replaced, in hexadecimal.
    var formation: String?
    var predecessors: [String] = []
    var memberNames: [String] = []

    /// The tags that identify this server's cluster.
    var tags: [String: String] {
        var tags: [String: String] = [Self.clusterTag: cluster]
        tags[Self.formationTag] = formation
        if !predecessors.isEmpty {
            tags[Self.predecessorsTag] = predecessors.prefix(Self.maxTaggedPredecessors).joined(
                separator: ",")
        }
        return tags
    }

    func hasClusterID(_ member: SerfMember) -> Bool { member.tags[Self.clusterTag] == cluster }

    func isOwnServer(_ member: SerfMember) -> Bool {
        guard hasClusterID(member) else { return false }
        guard let formation, let theirs: String = member.tags[Self.formationTag] else {
            // A server of release 0.5 may be one that a recovery has dropped.
            return predecessors.isEmpty || memberNames.contains(member.name)
        }
        return theirs == formation
    }

    /// Whether the member's cluster has replaced this one by a recovery.
    func isSuccessor(_ member: SerfMember) -> Bool {
        let replaced: [Substring] = member.tags[Self.predecessorsTag, default: ""].split(separator: ",")
        return hasClusterID(member) && replaced.contains { String($0) == formation }
    }

    /// Whether a cutover or a recovery has replaced the server. It has stopped, or leaves when it sees this one.
    func isReplaced(_ member: SerfMember) -> Bool {
        let isOfPredecessor: Bool =
            hasClusterID(member) && predecessors.contains(member.tags[Self.formationTag, default: ""])
        return member.isServer && (isOfPredecessor || fencedIDs.contains(member.nodeID))
            && !ownAddresses.values.contains(member.address)
    }

    func foreignServer(among members: [SerfMember]) -> SerfMember? {
        members.first {
            $0.isRunning && $0.isServer && !isOwnServer($0) && !isReplaced($0)
                && !ownAddresses.values.contains($0.address)
        }
    }

    /// Why a member can never be in this pool, or nil.
    func objection(to member: SerfMember) -> String? {
        // These reach the catalog's keys and the server log.
        guard (member.name + member.nodeID + member.tags["dc", default: ""]).utf8.allSatisfy({ $0 >= 0x20 })
        else {
            return "the member at \(member.address) has a control character in its name, ID or datacenter"
        }
        if member.isServer || member.isClientAgent, member.tags["dc"] != datacenter {
            return "Member '\(member.name)' part of wrong datacenter '\(member.tags["dc"] ?? "")'"
        }
        guard member.tags["segment", default: ""].isEmpty, member.tags["ap", default: "default"] == "default"
        else {
            return
                "Member '\(member.name)' is in a network segment or admin partition, which Synod does not have"
        }
        return nil
    }

    /// Why another pool must not be merged with this one, or nil.
    func objection(toMerging remote: [SerfMember], with local: [SerfMember]) -> String? {
        // HashiCorp's agents refuse to join a pool in which two members have one ID.
        var names: [String: String] = [:]
        for member in local where member.isRunning { names[member.nodeID] = member.name }
        for member in remote where member.isRunning {
            if let reason: String = objection(to: member) { return reason }
            if !member.nodeID.isEmpty, let other: String = names[member.nodeID], other != member.name {
                return
                    "Member '\(member.name)' has conflicting node ID '\(member.nodeID)' with member '\(other)'"
            }
        }
        return foreignServer(among: remote).map(Self.objection(toServer:))
    }

    static func objection(toServer server: SerfMember) -> String {
        "the pool has a running server of another cluster, \(server.name) at \(server.address); stop that server"
    }
}

extension SerfMember {
    var isServer: Bool { tags["role"] == "consul" }
    package var isClientAgent: Bool { tags["role"] == "node" }
    var nodeID: String { tags["id"] ?? "" }
}
