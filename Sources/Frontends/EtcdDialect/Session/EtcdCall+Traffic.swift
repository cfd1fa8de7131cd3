import Coordination
import Endpoints

// Tells `ClientTraffic` and the audit log who makes a call.
extension EtcdCall {
    /// Throws if the call exceeds a rate limit.
    final func admit(isWrite: Bool, key: @autoclosure () -> [UInt8] = []) throws(EtcdFault) {
        guard endpoint.server.authorizer.traffic.admits(on: .etcd, isWrite: isWrite, key: key(), from: client)
        else {
            throw .tooManyRequests
        }
    }

    /// The request for a command of this call, with its user and, if it can change keys, its origin.
    final func request(for command: Command, requiring preconditions: [Precondition] = []) throws(EtcdFault)
        -> ServiceRequest
    {
        let user: AccessBook.User? = credential == nil ? nil : try endpoint.user(with: credential)
        var signed: Command = user.map { ActingCommand(command, by: $0.acting).encoded } ?? command
        if !preconditions.isEmpty { signed = signed.requiring(preconditions) }
        guard method.changesKeys else { return .command(signed) }
        return endpoint.server.authorizer.traffic.request(for: signed, from: client(as: user))
    }

    final func auditIfDenied(_ fault: EtcdFault) {
        guard fault.code == .permissionDenied || fault == .userNameEmpty || fault == .tokenInvalid else {
            return
        }
        endpoint.server.authorizer.audit.denied(
            AuditEvent(
                api: EtcdAdministrators.name, action: MethodTable.all[method.rawValue].name, by: client),
            because: fault.message)
    }

    private var client: ClientLabel {
        client(as: credential == nil ? nil : try? endpoint.user(with: credential))
    }

    /// Without etcd's authentication, a verified certificate still names the client.
    private func client(as user: AccessBook.User?) -> ClientLabel {
        if let user { return origin.label.naming(user.acting.name) }
        guard case .certificate(let name)? = credential else { return origin.label }
        return origin.label.naming(name.utf8)
    }
}

extension EtcdMethod {
    var changesKeys: Bool {
        switch self {
        case .put, .deleteRange, .txn, .leaseRevoke, .lock, .unlock, .campaign, .proclaim, .resign: true
        default: false
        }
    }

    /// Whether the rate limits apply to each message. The KV service asks them itself, once it knows the key.
    var isRateLimitedByMessage: Bool {
        switch self {
        case .leaseGrant, .leaseLeases, .lock, .campaign, .proclaim, .electionLeader, .observe: true
        default: false
        }
    }
}

extension KeyValueTransaction {
    /// Stands for the transaction in `synod admin top`.
    var firstKey: [UInt8] {
        if let compare: Compare = compares.first { return compare.range.key }
        switch success.first {
        case .range(let query)?: return query.range.key
        case .put(let put)?: return put.key
        case .delete(let delete)?: return delete.range.key
        case .transaction?, nil: return []
        }
    }
}

extension DeleteOperation {
    /// Clients release a lock by deleting its key, which ends with a slash and a lease ID in hexadecimal.
    var mayReleaseLock: Bool {
        guard range.end == nil, let slash: Int = range.key.lastIndex(of: UInt8(ascii: "/")) else {
            return false
        }
        let name: ArraySlice<UInt8> = range.key[(slash + 1)...]
        return (12...16).contains(name.count)
            && UInt64(String(decoding: name, as: UTF8.self), radix: 16) != nil
    }
}
