import AdminAPI
import AdminCLI
import CommandSupport
import Coordination
import NIOCore
import NIOPosix
import Synchronization

/// Stands in for `synod migrate fence` on the machine that runs `synod migrate cutover`, but leaves it to the operator to
/// stop the followers. Its thread owns the session until `end` has joined it.
package final class CutoverFence: @unchecked Sendable {
    private let session: FenceSession
    private let id: UInt64
    private let isOver: Atomic<Bool> = Atomic(false)
    private let thread = NIOThreadPool(numberOfThreads: 1)

    /// Nil unless this machine has a ZooKeeper or Consul server of the source without an agent.
    package init?(_ client: AdminClient) {
        session = FenceSession([client])
        guard let record: MigrationRecord = try? session.record(),
            [.zookeeper, .consul].contains(SourceKind(rawValue: record.source.kind)),
            record.phase != .finished
        else { return nil }
        id = record.id
        let say: (String) -> Void = { writeAll(printable($0) + "\n", to: 2) }
        for server in record.ensemble.servers {
            do {
                guard let installation = try Installation(of: server, in: record.source, isNamed: false),
                    let fenced = try FencedServer(
                        server, installation, waitsForOperator: true, forwards: false, say: say)
                else { continue }
                session.add(fenced)
            } catch { say("cannot fence \(server.name) from this command: \(MigrationFailure(error))") }
        }
        guard !session.servers.isEmpty else { return nil }
        try? session.step(record)
        thread.start()
        thread.submit { [self] _ in
            while !isOver.load(ordering: .acquiring) {
                pause(.milliseconds(Int64(FenceSession.interval(for: step(isLast: false)))))
            }
        }
    }

    private func step(isLast: Bool) -> MigrationRecord? {
        guard let record: MigrationRecord = try? session.record(), record.id == id else { return nil }
        try? session.step(record, isLast: isLast)
        return record
    }

    /// Lifts the fences if the cutover has failed.
    package func end() {
        isOver.store(true, ordering: .releasing)
        try? thread.syncShutdownGracefully()
        guard step(isLast: true)?.phase != .finished, session.servers.contains(where: { $0.mark != nil })
        else { return }
        writeAll(
            "Servers on this machine stay fenced. Run synod migrate fence, which lifts that if the cutover fails.\n",
            to: 2)
    }
}
