import AdminAPI
import CommandSupport
import ConsulDialect
import Coordination
import Listening
import Runtime
import TextForms
import ZooKeeperDialect

/// `synod migrate check`: asks the source, and compares it with this member's settings. It changes nothing on either side.
package struct MigrationCheck {
    private static let maxNames: Int = 5

    let server: Server
    let consul: ConsulSettings
    let zookeeper: ZooKeeperSettings
    let source: MigrationSource
    /// Nil before the migration has started.
    let record: MigrationRecord?
    let request: MigrationCheckRequest
    private var findings: [Finding] = []
    private var notes: [String] = []

    package init(
        _ request: MigrationCheckRequest, on server: Server, consul: ConsulSettings,
        zookeeper: ZooKeeperSettings
    ) {
        (self.request, self.server, self.consul, self.zookeeper) = (request, server, consul, zookeeper)
        (source, record) = (request.source, request.record)
    }

    /// Blocks while it reads all of the source's data.
    package consuming func run() -> (findings: [Finding], notes: [String]) {
        do {
            switch SourceKind(rawValue: source.kind) {
            case .etcd?: try checkEtcd()
            case .zookeeper?: try checkZooKeeper()
            case .consul?: try checkConsul()
            // The verification compares everything that a standby has.
            case .synod?, nil: break
            }
        } catch {
            let cause: String = MigrationFailure(error).description
            add(
                .error, "source", "This member cannot use the source: \(cause).",
                remedy: source.credentialsRemedy(for: cause)
                    ?? "Correct --source and its TLS files, and open these ports to every member of this cluster."
            )
        }
        return (findings, notes)
    }

    /// For what does no harm until clients move.
    var beforeCutover: Finding.Severity { request.isForCutover ? .error : .warning }

    mutating func add(_ severity: Finding.Severity, _ check: String, _ problem: String, remedy: String) {
        findings.append(Finding(severity, check, problem, remedy: remedy))
    }

    mutating func note(_ text: String) { notes.append(text) }

    static func list(_ names: [String]) -> String {
        let more: String = names.count > maxNames ? " and \(names.count - maxNames) more" : ""
        return names.sorted().prefix(maxNames).joined(separator: ", ") + more
    }

    /// Returns a connection to the first address that works, and reports the others that do not.
    mutating func reach<Connection>(_ connect: (ServerURL) throws -> Connection) throws -> Connection {
        let first: Connection = try source.firstAvailable(connect)
        for url in try source.urls() {
            do { _ = try connect(url) } catch {
                add(
                    .warning, "ports", "\(url.host):\(url.port) cannot be used: \(MigrationFailure(error)).",
                    remedy:
                        "Start that server, and open the port to every member of this cluster. Synod needs it if it becomes the leader."
                )
            }
        }
        return first
    }

    /// Counts the source's data, and keeps the names of the values that clients could not write again.
    struct Sizes {
        let limit: Int
        var bytes: Int = 0
        var count: Int = 0
        var oversized: [String] = []
        var largest: Int = 0

        mutating func add(_ name: [UInt8], valueBytes: Int, requestBytes: Int) {
            (bytes, count, largest) = (
                bytes + name.count + valueBytes + 100, count + 1, max(largest, requestBytes)
            )
            if requestBytes > limit, oversized.count < 10_000 {
                oversized.append(JSONValue(key: Array(name.prefix(200))).adminEncoded)
            }
        }
    }

    /// - Parameters:
    ///   - stored: how many copies of the data the store holds at most.
    ///   - inMemory: the same for the leader's memory.
    mutating func check(_ sizes: Sizes, limitFlag: String, stored: Int, inMemory: Int) {
        if !sizes.oversized.isEmpty {
            add(
                beforeCutover, "size",
                "Clients could not update \(Self.list(sizes.oversized)), because this member's limit is \(byteSize(sizes.limit)).",
                remedy: "Restart the members with \(limitFlag)=\(sizes.largest) or more.")
        }
        let quota: Int = server.limits.quotaBytes
        let missing: Int = stored - (record == nil || record?.phase == .loading ? 0 : 1)
        // A target that is behind does not hold its first copy yet.
        let needed: Int = max(server.status.storeBytesInUse + sizes.bytes * missing, sizes.bytes * stored)
        if quota > 0, needed > quota {
            add(
                .error, "quota",
                "The migration needs about \(byteSize(needed)), but the storage quota is \(byteSize(quota)).",
                remedy: "Restart the members with --quota-backend-bytes=\(2 * needed).")
        }
        if let free: Int = request.freeDiskBytes, sizes.bytes * (missing + 1) > free {
            add(
                .error, "disk",
                "The migration needs about \(byteSize(sizes.bytes * (missing + 1))) of disk, but \(byteSize(free)) is free.",
                remedy: "Give every member a larger disk.")
        }
        if case let memory = inMemory * (sizes.bytes + 300 * sizes.count),
            memory > ProcessResources.memoryBytes / 4 * 3
        {
            add(
                .error, "memory",
                "The leader needs about \(byteSize(memory)) of memory for the migration, but this member has \(byteSize(ProcessResources.memoryBytes)).",
                remedy: "Give every member more memory until the cutover.")
        }
    }

    /// Reports the voters without an agent, and returns the servers with their agents' reports.
    @discardableResult
    mutating func checkAgents(of listed: SourceEnsemble, isBlocking: (_ missing: [SourceServer]) -> Bool)
        -> SourceEnsemble
    {
        let ensemble: SourceEnsemble = listed.withReports(of: record?.ensemble ?? SourceEnsemble())
        let missing: [SourceServer] = ensemble.voters.filter {
            !$0.agent.isPresent && !request.dead.contains($0.name)
        }
        if ensemble.voters.count < 2 {
            add(
                beforeCutover, "fence", "A source with one voting server cannot be fenced.",
                remedy: "Stop its clients, and use cutover --force.")
        } else if !missing.isEmpty, record != nil, request.isForCutover {
            add(
                isBlocking(missing) ? .error : .warning, "fence",
                "The cutover cannot stop \(missing.map(\.label).joined(separator: ", ")).",
                remedy:
                    "Run synod migrate fence on each of these machines. Name one that is gone for good in --dead."
            )
        }
        return ensemble
    }
}
