import Coordination
import EtcdProtobuf
import SwiftProtobuf

/// The service Auth: users, roles, and how a client becomes known.
extension UnaryCall {
    func onAuthRequest(_ message: UnsafeRawBufferPointer) throws(EtcdFault) {
        switch method {
        case .authEnable: submit(.enable(tokenKey: Self.drawnKey))
        case .authDisable: submit(.disable)
        case .authenticate: try onAuthenticate(try decode(EtcdAuthenticateRequest.self, message))
        case .userAdd: try onUserAdd(try decode(EtcdAuthUserAddRequest.self, message))
        case .userDelete:
            submit(.deleteUser(bytes(try decode(EtcdAuthUserDeleteRequest.self, message).name)))
        case .userChangePassword:
            let request = try decode(EtcdAuthUserChangePasswordRequest.self, message)
            withHash(of: request.password) { call, hash in
                call.submit(.setPassword(call.bytes(request.name), hash: hash))
            }
        case .userGrantRole:
            let request = try decode(EtcdAuthUserGrantRoleRequest.self, message)
            submit(.grantRole(bytes(request.role), to: bytes(request.user)))
        case .userRevokeRole:
            let request = try decode(EtcdAuthUserRevokeRoleRequest.self, message)
            submit(.revokeRole(bytes(request.role), from: bytes(request.name)))
        case .roleAdd:
            let request = try decode(EtcdAuthRoleAddRequest.self, message)
            guard !request.name.isEmpty else { throw .roleNameEmpty }
            submit(.addRole(bytes(request.name)))
        case .roleDelete: submit(.deleteRole(bytes(try decode(EtcdAuthRoleDeleteRequest.self, message).role)))
        case .roleGrantPermission:
            let request = try decode(EtcdAuthRoleGrantPermissionRequest.self, message)
            guard request.hasPerm else { throw .permissionNotGiven }
            guard let permission = KeyPermission(request.perm) else { throw .authManagementInvalid }
            submit(.grantPermission(permission, to: bytes(request.name)))
        case .roleRevokePermission:
            let request = try decode(EtcdAuthRoleRevokePermissionRequest.self, message)
            let range = KeyRange(key: [UInt8](request.key), wireEnd: [UInt8](request.rangeEnd))
            submit(.revokePermission(range, from: bytes(request.role)))
        case .authStatus, .userGet, .userList, .roleGet, .roleList: try onAuthQuestion(message)
        default: preconditionFailure("\(method) is not of the service Auth")
        }
    }

    private static var drawnKey: [UInt8] { (0..<32).map { _ in UInt8.random(in: 0 ... .max) } }

    private func bytes(_ name: String) -> [UInt8] { Array(name.utf8) }

    // MARK: Questions

    private func onAuthQuestion(_ message: UnsafeRawBufferPointer) throws(EtcdFault) {
        switch method {
        case .authStatus:
            readLinearizably(.other { call, reader in try call.respondWithAuthStatus(in: reader) })
        case .userList:
            answer { _, users in
                let names = try users.userNames()
                return EtcdAuthUserListResponse.with {
                    $0.users = names.map { String(decoding: $0, as: UTF8.self) }
                }
            }
        case .roleList:
            answer { _, users in
                let names = try users.roleNames()
                return EtcdAuthRoleListResponse.with {
                    $0.roles = names.map { String(decoding: $0, as: UTF8.self) }
                }
            }
        case .userGet:
            let name = bytes(try decode(EtcdAuthUserGetRequest.self, message).name)
            let isOwn: Concern = { user, _ in user == name }
            answer(unless: isOwn) { _, users in
                guard let user = try users.user(name) else { throw EtcdFault.userNotFound }
                return EtcdAuthUserGetResponse.with {
                    $0.roles = user.roles.map { String(decoding: $0, as: UTF8.self) }
                }
            }
        default:
            let name = bytes(try decode(EtcdAuthRoleGetRequest.self, message).role)
            let isOwn: Concern = { user, users in try users.user(user)?.roles.contains(name) ?? false }
            answer(unless: isOwn) { _, users in
                guard let permissions = try users.role(name) else { throw EtcdFault.roleNotFound }
                guard name != Array("root".utf8) else {
                    let everything: AuthPermission = .with {
                        ($0.permType, $0.rangeEnd) = (.readwrite, .init([0]))
                    }
                    return EtcdAuthRoleGetResponse.with { $0.perm = [everything] }
                }
                return EtcdAuthRoleGetResponse.with { $0.perm = permissions.map { .init($0) } }
            }
        }
    }

    /// A client needs no token to find out whether it needs one. A token that it does send must be valid.
    private func respondWithAuthStatus(in reader: KeyValueReader) throws {
        if credential != nil {
            _ = try endpoint.access.user(with: credential, endpoint.server.tokens, in: reader.users)
        }
        var response: EtcdAuthStatusResponse = EtcdAuthStatusResponse()
        response.enabled = endpoint.access.rules.areEnabled
        response.authRevision = UInt64(endpoint.access.rules.revision)
        try respond(response, revision: try reader.revision())
    }

    /// Whether an answer is about the user who asks.
    private typealias Concern = (_ user: [UInt8], UserReader) throws -> Bool

    /// Only administrators are answered, and those whom it concerns.
    private func answer<Response: Message>(
        unless concerns: @escaping Concern = { _, _ in false },
        _ response: @escaping (UnaryCall, UserReader) throws -> Response
    ) {
        readLinearizably(
            .other { call, reader in
                let endpoint = call.endpoint
                let user = try endpoint.access.user(
                    with: call.credential, endpoint.server.tokens, in: reader.users)
                if let user, !user.grants.areAdministrators, try !concerns(user.acting.name, reader.users) {
                    throw EtcdFault.permissionDenied
                }
                try call.respond(try response(call, reader.users), revision: try reader.revision())
            })
    }

    // MARK: Passwords

    private func onUserAdd(_ request: EtcdAuthUserAddRequest) throws(EtcdFault) {
        guard !request.name.isEmpty else { throw .userNameEmpty }
        if request.hasOptions, request.options.noPassword {
            return submit(.addUser(bytes(request.name), passwordHash: nil))
        }
        withHash(of: request.password) { call, hash in
            call.submit(.addUser(call.bytes(request.name), passwordHash: hash))
        }
    }

    /// Hashes a password for who may set it: others are not to keep the server busy with theirs.
    private func withHash(of password: String, _ body: @escaping (UnaryCall, [UInt8]) -> Void) {
        readLinearizably(
            .other { call, reader in
                try call.endpoint.judge(call.credential, in: reader) { $0.areAdministrators }
                let endpoint = call.endpoint
                endpoint.server.passwords.hash(password, for: call.connection, on: endpoint.eventLoop) {
                    hash in
                    guard !call.isOver else { return }
                    guard let hash else {
                        return call.fail(
                            EtcdFault(.invalidArgument, "etcdserver: the password cannot be hashed"))
                    }
                    body(call, hash)
                    endpoint.flushAfterTurn()
                }
            })
    }

    private func onAuthenticate(_ request: EtcdAuthenticateRequest) throws(EtcdFault) {
        // This needs no quorum, so that a backup can still be taken from the last member of a cluster.
        if try !endpoint.withRules({ _ in endpoint.access.rules.areEnabled }),
            let token = endpoint.tokenOfOtherAdministrator(
                name: request.name, password: request.password, from: origin)
        {
            return try respond(
                EtcdAuthenticateResponse.with { $0.token = token },
                revision: endpoint.refreshStatus().revision)
        }
        readLinearizably(
            .other { call, reader in
                let endpoint = call.endpoint
                guard endpoint.access.rules.areEnabled else { throw EtcdFault.authNotEnabled }
                let name = call.bytes(request.name)
                guard let user = try reader.users.user(name) else {
                    endpoint.auditFailedLogin(of: request.name, from: call.origin, "no such user")
                    throw EtcdFault.authFailed
                }
                guard let hash = user.passwordHash else {
                    endpoint.auditFailedLogin(of: request.name, from: call.origin, "the user has no password")
                    throw EtcdFault.passwordNotWanted
                }
                endpoint.server.passwords.judge(
                    request.password, hash, for: call.connection, on: endpoint.eventLoop
                ) { isRight in
                    if !isRight {
                        endpoint.auditFailedLogin(of: request.name, from: call.origin, "wrong password")
                    }
                    guard !call.isOver else { return }
                    guard isRight else { return call.fail(.authFailed) }
                    do throws(EtcdFault) { try call.welcome(name, user) } catch { call.fail(error) }
                }
            })
    }

    /// The rules may have changed while the password was judged; the user counts as it was then, and its token is judged by what
    /// holds when it is used.
    private func welcome(_ name: [UInt8], _ user: UserRecord) throws(EtcdFault) {
        guard !endpoint.access.rules.tokenKey.isEmpty else {
            // The first to come after the store was made of an etcd's.
            submit(.command(UserCommand.enable(tokenKey: Self.drawnKey).command)) {
                call, _ throws(EtcdFault) in
                try call.endpoint.withRules { _ in }
                guard !call.endpoint.access.rules.tokenKey.isEmpty else { throw .timedOut }
                try call.welcome(name, user)
            }
            return endpoint.flushAfterTurn()
        }
        guard let token = endpoint.server.tokens.make(for: name, user, endpoint.access.rules) else {
            throw EtcdFault(.unknown, "auth: token signing attempted with verify-only key")
        }
        try respond(
            EtcdAuthenticateResponse.with { $0.token = token }, revision: endpoint.refreshStatus().revision)
    }
}

extension KeyPermission {
    /// Nil for a kind that nobody knows.
    init?(_ permission: AuthPermission) {
        let kind: Kind
        switch permission.permType {
        case .read: kind = .read
        case .write: kind = .write
        case .readwrite: kind = .readWrite
        case .UNRECOGNIZED: return nil
        }
        self.init(kind, KeyRange(key: [UInt8](permission.key), wireEnd: [UInt8](permission.rangeEnd)))
    }
}

extension AuthPermission {
    init(_ permission: KeyPermission) {
        self.init()
        permType =
            switch permission.kind {
            case .read: .read
            case .write: .write
            case .readWrite: .readwrite
            }
        key = .init(permission.range.key)
        rangeEnd = .init(permission.range.wireEnd)
    }
}
