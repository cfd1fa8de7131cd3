import Coordination
import Endpoints
import TextForms

// Ends sessions. The members that can be reached are told at once. The leader, as its only writer, adds the session to a
// replicated list, from which a member learns of it after a restart or a network partition.
extension AdminServer {
    private static let sessionPollInterval: Duration = .milliseconds(250)
    private static let replicationTimeout: Duration = .seconds(10)

    /// Makes all members refuse the session's renewals.
    func stopRenewing(_ session: ClientSession) async throws {
        _ = try await stopRenewingHere(session)
        let status: ServiceStatus = service.status
        await withTaskGroup(of: Void.self) { (group: inout TaskGroup<Void>) in
            for member in status.members where member.id != status.memberID {
                // A member that cannot be told reads the list later.
                group.addTask { _ = try? await self.perform(.stopRenewing(session), on: member) }
            }
        }
        let deadline: ContinuousClock.Instant = .now + Self.replicationTimeout
        while traffic.endingSessions.awaitsReplication(session) {
            guard .now < deadline else {
                throw AdminFailure.unavailable(
                    "the leader has not recorded the end of \(session.name); try again")
            }
            try await Task.sleep(for: Self.sessionPollInterval)
        }
    }

    func stopRenewingHere(_ session: ClientSession) async throws -> JSONValue {
        try await call(.linearizableRead)
        guard traffic.endingSessions.insert(session) else {
            throw AdminFailure.conflict(
                "\(EndingSessions.capacity) sessions are ending already; wait until some have expired")
        }
        return [:]
    }

    /// Keeps `EndingSessions` and the replicated list equal, until the task is canceled.
    package func synchronizeEndingSessions() async {
        while (try? await Task.sleep(for: Self.sessionPollInterval)) != nil {
            try? await replicateEndingSessions()
        }
    }

    /// Updates `EndingSessions` from this member's store, and returns the replicated list.
    @discardableResult
    package func loadEndingSessions() throws -> Set<ClientSession> {
        // A session that is inserted after this line may be newer than the view, and must not count as expired.
        let known: Set<ClientSession> = traffic.endingSessions.all
        return try service.read { (view: any OrderedReader) in
            let list: String = try ClusterSettings(from: view)[.endingSessions] ?? ""
            let replicated = Set(list.split(separator: ",").compactMap(ClientSession.init(listItem:)))
            traffic.endingSessions.update(
                replicated: replicated,
                expired: try replicated.union(known).filter { try !$0.exists(in: view) })
            return replicated
        }
    }

    private func replicateEndingSessions() async throws {
        guard try loadEndingSessions() != traffic.endingSessions.all,
            service.status.leaderID == service.status.memberID
        else { return }
        // A new leader may not have applied its predecessor's last list yet.
        try await call(.linearizableRead)
        try loadEndingSessions()
        let list: String = traffic.endingSessions.all.map(\.listItem).sorted().joined(separator: ",")
        try await call(.command(ClusterSettings.command(setting: .endingSessions, to: list).command))
        try loadEndingSessions()
    }
}

extension ClientSession {
    fileprivate var listItem: String { "\(api.rawValue):\(id)" }

    fileprivate init?(listItem: Substring) {
        let parts: [String] = listItem.split(separator: ":").map(String.init)
        guard parts.count == 2, let api = DataAPI(rawValue: parts[0]) else { return nil }
        self.init(parts[1], of: api)
    }
}
