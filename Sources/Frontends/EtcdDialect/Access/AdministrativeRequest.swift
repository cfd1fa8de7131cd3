import Endpoints
import EtcdProtobuf
import SwiftProtobuf

/// A call that changes the cluster or its users, or copies its data. It is authorized by the cluster-wide
/// rule and written to the audit log.
struct AdministrativeRequest {
    let operation: ClusterOperation
    /// The description for the audit log.
    let action: String

    private init(_ operation: ClusterOperation, _ action: String) {
        (self.operation, self.action) = (operation, action)
    }

    /// Nil for every other call. The switch has no default, so that a new method has to be classified.
    init?(_ method: EtcdMethod, _ message: UnsafeRawBufferPointer) {
        // A malformed message reads as an empty one here. The handler refuses it after authorization.
        func request<Request: Message>(_: Request.Type) -> Request {
            (try? Request(serializedBytes: [UInt8](message))) ?? Request()
        }
        func quoted(_ text: String) -> String { AuditEvent.quoted(text) }
        func member(_ id: UInt64) -> String { "member \(String(id, radix: 16))" }
        switch method {
        case .range, .rangeStream, .put, .deleteRange, .txn, .watch, .leaseGrant, .leaseRevoke,
            .leaseKeepAlive,
            .leaseTimeToLive, .leaseLeases, .memberList, .status, .hash, .hashKV, .authStatus, .authenticate,
            .userGet, .userList, .roleGet, .roleList, .lock, .unlock, .campaign, .proclaim, .electionLeader,
            .observe, .resign, .healthCheck, .healthWatch:
            return nil
        case .snapshot: self.init(.backup, "save a snapshot")
        case .compact:
            self.init(.compaction, "compact to revision \(request(EtcdCompactionRequest.self).revision)")
        case .defragment: self.init(.defragmentation, "defragment the store")
        case .moveLeader:
            self.init(
                .leadership, "move the leadership to \(member(request(EtcdMoveLeaderRequest.self).targetID))")
        case .downgrade: self.init(.membership, "downgrade the cluster")
        case .alarm:
            guard let alarm = try? EtcdAlarmRequest(serializedBytes: [UInt8](message)), alarm.action != .get
            else { return nil }
            let verb = alarm.action == .activate ? "raise" : "clear"
            self.init(
                .alarm, "\(verb) the alarm \("\(alarm.alarm)".uppercased()) of \(member(alarm.memberID))")
        case .memberAdd:
            let urls = request(EtcdMemberAddRequest.self).peerUrls.joined(separator: ",")
            self.init(.membership, "add a member at \(quoted(urls))")
        case .memberRemove:
            self.init(.membership, "remove \(member(request(EtcdMemberRemoveRequest.self).id))")
        case .memberUpdate:
            let update = request(EtcdMemberUpdateRequest.self)
            let urls = update.peerUrls.joined(separator: ",")
            self.init(.membership, "move \(member(update.id)) to \(quoted(urls))")
        case .memberPromote:
            self.init(.membership, "promote \(member(request(EtcdMemberPromoteRequest.self).id))")
        case .authEnable: self.init(.administratorSetup, "enable authentication")
        case .authDisable: self.init(.administratorSetup, "disable authentication")
        case .userAdd:
            self.init(.administratorSetup, "add user \(quoted(request(EtcdAuthUserAddRequest.self).name))")
        case .userDelete:
            self.init(
                .administratorSetup, "delete user \(quoted(request(EtcdAuthUserDeleteRequest.self).name))")
        case .userChangePassword:
            let name = request(EtcdAuthUserChangePasswordRequest.self).name
            self.init(.administratorSetup, "change the password of user \(quoted(name))")
        case .userGrantRole:
            let grant = request(EtcdAuthUserGrantRoleRequest.self)
            self.init(.administratorSetup, "grant role \(quoted(grant.role)) to user \(quoted(grant.user))")
        case .userRevokeRole:
            let revoke = request(EtcdAuthUserRevokeRoleRequest.self)
            self.init(
                .administratorSetup, "revoke role \(quoted(revoke.role)) from user \(quoted(revoke.name))")
        case .roleAdd:
            self.init(.administratorSetup, "add role \(quoted(request(EtcdAuthRoleAddRequest.self).name))")
        case .roleDelete:
            self.init(
                .administratorSetup, "delete role \(quoted(request(EtcdAuthRoleDeleteRequest.self).role))")
        case .roleGrantPermission:
            let grant = request(EtcdAuthRoleGrantPermissionRequest.self)
            let key = AuditEvent.quoted(bytes: grant.perm.key)
            self.init(.administratorSetup, "grant role \(quoted(grant.name)) a permission on key \(key)")
        case .roleRevokePermission:
            let revoke = request(EtcdAuthRoleRevokePermissionRequest.self)
            let key = AuditEvent.quoted(bytes: revoke.key)
            self.init(
                .administratorSetup, "revoke the permission of role \(quoted(revoke.role)) on key \(key)")
        }
    }
}
