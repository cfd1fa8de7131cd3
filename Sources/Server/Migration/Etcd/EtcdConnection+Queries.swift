import CommandSupport
import Coordination
import EtcdProtobuf
import FoundationEssentials
import Runtime
import SwiftProtobuf

// What the follower and the check ask of an etcd.
extension EtcdConnection {
    private static let pageBytes: Int = 8 << 20

    /// That of a linearizable read. The target reports the source's cluster ID, so only the member ID tells them apart.
    func header(isNotOf target: Server) throws -> EtcdResponseHeader {
        let itself = MigrationFailure("this address belongs to this cluster itself")
        let response: EtcdRangeResponse
        do { response = try call("KV/Range", EtcdRangeRequest.with { $0.key = Data([0]) }) } catch let failure
            as Failure
            where failure.description.contains(LedgerRefusal.readOnlyReason)
        {
            throw MigrationFailure(
                "this address belongs to this cluster itself, or to another that is read-only")
        }
        guard !target.status.members.contains(where: { $0.id == response.header.memberID }) else {
            throw itself
        }
        return response.header
    }

    /// Visits all keys in pages, each with the range that it covers. At revision 0, each page is the latest.
    func visitPages(at revision: Int64, _ body: ([KeyValue], KeyRange) throws -> Void) throws {
        var (start, limit): ([UInt8]?, Int) = ([0], 32)
        while let key: [UInt8] = start {
            let request = EtcdRangeRequest.with {
                ($0.key, $0.rangeEnd, $0.limit, $0.revision) = (Data(key), Data([0]), Int64(limit), revision)
            }
            let page: EtcdRangeResponse = try call("KV/Range", request, seconds: 30)
            let pairs: [KeyValue] = page.kvs.map(\.keyValue)
            start = page.more ? pairs.last.map { $0.key + [0] } : nil
            try body(pairs, KeyRange(key: key, end: start ?? []))
            let bytes: Int = pairs.reduce(1) { $0 + $1.key.count + $1.value.count }
            limit = max(1, min(limit * 4, 20_000, limit * Self.pageBytes / bytes))
        }
    }

    func ensemble() throws -> SourceEnsemble {
        func address(_ urls: [String]) -> String { String(urls.first?.split(separator: "://").last ?? "") }
        let response: EtcdMemberListResponse = try call("Cluster/MemberList", EtcdMemberListRequest())
        var ensemble = SourceEnsemble()
        ensemble.servers = response.members.filter { !$0.name.isEmpty }.map { (member: EtcdMember) in
            var server = SourceServer()
            (server.name, server.isVoter) = (member.name, !member.isLearner)
            (server.address, server.clientAddress) = (address(member.peerUrls), address(member.clientUrls))
            return server
        }.sorted { $0.name < $1.name }
        return ensemble
    }

    /// The member IDs under which a CORRUPT alarm is raised.
    func corruptMembers() throws -> [UInt64] {
        let response: EtcdAlarmResponse = try call("Maintenance/Alarm", EtcdAlarmRequest())
        return response.alarms.filter { $0.alarm == .corrupt }.map(\.memberID)
    }

    /// etcd 3.4 has no auth revision to ask for. The names of its users and roles do not show every change.
    func accessVersion() throws -> (text: String, isExact: Bool) {
        do {
            let status: EtcdAuthStatusResponse = try call(
                "Auth/AuthStatus", EtcdAuthStatusRequest())
            return ("\(status.enabled ? 1 : 0) \(status.authRevision)", true)
        } catch let failure as Failure where failure.code == .unimplemented {
            let users: EtcdAuthUserListResponse = try call(
                "Auth/UserList", EtcdAuthUserListRequest())
            let roles: EtcdAuthRoleListResponse = try call(
                "Auth/RoleList", EtcdAuthRoleListRequest())
            let counts: [Int] = [users.users.count, roles.roles.count]
            return ("\(counts)", counts == [0, 0])
        }
    }
}
