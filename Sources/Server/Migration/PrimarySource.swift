import AdminAPI
import AdminCLI
import CommandSupport
import Coordination
import NIOPosix
import Runtime
import TextForms

/// Follows another Synod cluster by applying the commands that its `StandbySlot` keeps.
final class PrimarySource: SourceConnection {
    private let target: MigrationTarget
    private let client: AdminClient
    /// The primary's term in its latest response.
    private var term: UInt64?
    private var acknowledged: Int64 = 0
    private var acknowledgments = Interval(.seconds(1))

    init(_ target: MigrationTarget, offset: Int) throws {
        let source: MigrationSource = target.record.source
        self.target = target
        client = try source.firstAvailable(from: offset) { (url: ServerURL) in
            let client: AdminClient = try source.adminClient(url, authorization: "Standby " + source.secret)
            do {
                _ = try client.send(.GET, "standby/log", ["after": "\(Int.max)"], patienceSeconds: 2)
            } catch let failure as AdminFailure where failure.status < 500 {
                // The member responds, and the next request reports its refusal. A fence or release may still succeed.
            }
            return client
        }
    }

    /// Applies the next entries, up to `end`. Returns the number of the primary's last entry.
    @discardableResult
    private func copy(through end: Int64 = .max, waits: Bool) throws -> Int64 {
        let response: AdminResponse<StandbyLog> = try client.request(
            .GET, "standby/log", ["after": "\(target.position)", "wait": "\(waits)"], patienceSeconds: 5)
        let last = Int64(response.last)
        term = UInt64(clamping: response.term)
        let items: [MigrationItem] = Array(
            try MigrationBatch(decoding: Base64.decode(response.entries)[...]).items
                .prefix(Int(end - target.position)))
        guard items.allSatisfy(\.isKnownCommand) else {
            throw MigrationFailure("the primary uses a command of a later release; upgrade the standby")
        }
        target.observe(sourcePosition: last)
        if !items.isEmpty {
            try target.apply(MigrationBatch(items, position: target.position + Int64(items.count)))
        }
        try adopt(response.settings)
        return last
    }

    /// A change of a setting is not in the primary's log, so every response carries the current values.
    private func adopt(_ settings: [AdminSettingList.Setting]) throws {
        let own: ClusterSettings = try target.server.read { try ClusterSettings(from: $0) }
        for key in ClusterSettings.Key.followedByStandby {
            let value: String? = settings.first { $0.name == key.name }?.value
            guard value != own[key] else { continue }
            _ = try target.server.call(
                .command(ClusterSettings.command(setting: key, to: value).command),
                on: MultiThreadedEventLoopGroup.singleton.any())
        }
    }

    @discardableResult
    private func send(_ route: String, _ number: Int64?) throws -> JSONValue {
        try client.send(.POST, "standby/" + route, ["number": number.map { "\($0)" }], patienceSeconds: 5)
    }

    func follow() throws {
        try copy(waits: target.record.report.behind == 0)
        try target.describe(SourceEnsemble())
        guard target.position > acknowledged, acknowledgments.isDue() else { return }
        try send("acknowledge", target.position)
        acknowledged = target.position
    }

    func verify() throws -> MigrationResult {
        let theirs: JSONValue = try client.send(.GET, "standby/digests", patienceSeconds: 600)
        let last = Int64(theirs[field: "last"].integer ?? 0)
        guard last >= target.position else {
            throw MigrationFailure("the primary's member is behind the standby")
        }
        while target.position < last { try copy(through: last, waits: false) }
        return try target.scan { (reader: any OrderedReader) in
            var differences = Differences()
            for (name, hash) in try StandbySlot.digests(of: reader)
            where theirs[field: "digests"][field: name].text != hash {
                differences.add(Array(name.utf8), "the hashes differ")
            }
            return differences.result(
                "the data of all APIs at revision \(try LedgerReader(reader).revision())")
        }
    }

    func prepare() throws -> MigrationPlanner.Outcome { .done }

    /// The member that has applied the fence also serves the rest of the log, so its last entry is final.
    func fence(attempt: UInt64) throws -> MigrationPlanner.Outcome {
        try send("fence", Int64(attempt))
        return .done
    }

    func drain() throws -> ClosingChanges {
        let last: Int64 = try copy(waits: false)
        while target.position < last { try copy(waits: false) }
        return ClosingChanges(term: term)
    }

    func release(attempt: UInt64, isLast: Bool) throws {
        do { try send(isLast ? "detach" : "release", isLast ? nil : Int64(attempt)) } catch let failure
            as AdminFailure
            where isLast && failure.status == 403
        {
            // The standby is detached already.
        }
    }
}

extension MigrationSource {
    func adminClient(_ url: ServerURL, authorization: String?) throws -> AdminClient {
        AdminClient(url, encryption: try encryption(for: url), authorization: authorization)
    }
}
