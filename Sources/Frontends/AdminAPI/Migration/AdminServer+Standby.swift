import Coordination
import TextForms

// What a primary serves to its standby cluster; see `StandbySlot`.
extension AdminServer {
    private static let defaultBacklogBytes: Int = 512 << 20
    private static let logResponseBytes: Int = 1 << 20
    /// A request for the log waits up to 10 of these for a new entry.
    private static let pollInterval: Duration = .milliseconds(50)

    /// Returns the secret.
    func authorizeStandby(_ header: String?) throws -> String {
        let expected: [UInt8] = Array("Standby \(try attachedSlot().secret)".utf8)
        let given: [UInt8] = Array((header ?? "").utf8)
        // The comparison takes the same time wherever the first difference is.
        guard given.count == expected.count, zip(given, expected).reduce(0, { $0 | $1.0 ^ $1.1 }) == 0 else {
            throw Self.notAttached
        }
        return String(decoding: given.dropFirst("Standby ".count), as: UTF8.self)
    }

    /// After a crash, a member without a leader may not have applied the standby's attachment again yet. A refusal would make
    /// the promoted standby call less often.
    func deferRefusalWithoutLeader(_ header: String?) throws {
        guard service.status.leaderID == 0, (try? authorizeStandby(header)) == nil else { return }
        throw AdminFailure.unavailable(
            "this member knows no such standby, but has no leader and may be behind")
    }

    private static var notAttached: AdminFailure {
        AdminFailure(status: 403, "this standby is not attached to the source; create it again")
    }

    private func attachedSlot(in reader: (any OrderedReader)? = nil) throws -> StandbySlot {
        let slot: StandbySlot? =
            try reader.map(StandbySlot.read) ?? service.read { try StandbySlot.read(from: $0) }
        guard let slot else { throw Self.notAttached }
        return slot
    }

    func attachStandby(_ arguments: AdminArguments) async throws -> JSONValue {
        var command = MigrationCommand(.attach)
        command.slot.secret = (0..<4).map { _ in String(UInt64.random(in: 1 << 60 ... .max), radix: 16) }
            .joined()
        command.slot.limitBytes = Int64(
            try arguments.integer("limit-bytes", in: 1 << 20...1 << 50) ?? Self.defaultBacklogBytes)
        try await propose(command)
        return AttachedStandby(
            secret: command.slot.secret, clusterID: String(service.status.clusterIDForClients, radix: 16)
        ).json
    }

    func changeStandby(_ action: MigrationCommand.Action, _ arguments: AdminArguments) async throws
        -> JSONValue
    {
        var command = MigrationCommand(
            action, number: UInt64(try arguments.integer("number", in: 0...Int.max) ?? 0))
        command.slot.secret = arguments.standbySecret
        return ["last": Int(try await propose(command))]
    }

    /// It needs no quorum, because each member of a lost site must stop as soon as it returns.
    func stopForPromotedStandby(_ arguments: AdminArguments) async throws -> JSONValue {
        // A member that was down may not know that the standby has been detached. If it has a leader, it can find out.
        for _ in 0..<10 where service.status.leaderID == 0 { try await Task.sleep(for: Self.pollInterval) }
        if service.status.leaderID != 0 { try await catchUp() }
        guard try attachedSlot().secret == arguments.standbySecret else { throw Self.notAttached }
        host.stopForPromotedStandby(at: arguments.clientAddress)
        return ["stopping": true]
    }

    func standbyLog(_ arguments: AdminArguments) async throws -> JSONValue {
        let after = UInt64(try arguments.integer("after", in: 0...Int.max) ?? 0)
        for _ in 0..<(try arguments.flag("wait") ? 10 : 0) {
            try await Task.sleep(for: Self.pollInterval)
            if try attachedSlot().last > after { break }
        }
        // A member without a quorum must not tell the standby that it is up to date.
        try await catchUp()
        return try await scan(in: standbyReads) { [self] (reader: any OrderedReader) in
            let slot: StandbySlot = try attachedSlot(in: reader)
            guard !slot.isLost, after >= slot.acknowledged else {
                throw AdminFailure.conflict(
                    "the source no longer has the changes that this standby lacks; create the standby again")
            }
            let batch = MigrationBatch(
                try slot.entries(after: after, byteLimit: Self.logResponseBytes, in: reader))
            let stored = try ClusterSettings(from: reader)
            let settings: [AdminSettingList.Setting] = ClusterSettings.Key.followedByStandby.compactMap {
                (key: ClusterSettings.Key) in
                guard let name: String = key.name, let value: String = stored[key] else { return nil }
                return AdminSettingList.Setting(name: name, value: value, source: "cluster")
            }
            return StandbyLog(
                last: Int(slot.last), entries: String(decoding: Base64.encode(batch.encoded), as: UTF8.self),
                term: Int(clamping: service.status.term), settings: settings
            ).json
        }
    }

    func standbyDigests() async throws -> JSONValue {
        try await catchUp()
        return try await scan { [self] (reader: any OrderedReader) in
            [
                "last": Int(try attachedSlot(in: reader).last),
                "digests": JSONValue.members(
                    try StandbySlot.digests(of: reader).map { .init(name: $0.name, value: .text($0.hash)) }),
            ]
        }
    }
}

extension ClusterSettings.Key {
    /// The other settings describe a cluster's own members.
    package static let followedByStandby: [ClusterSettings.Key] = [.apiQuotas, .prefixQuotas, .rateLimits]
}
