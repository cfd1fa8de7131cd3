import AdminAPI
import Coordination
import Endpoints
import NIOCore
import NIOPosix
import Runtime
import Synchronization

/// Feeds the file of `--audit-log`. A file that is blocked or cannot be written never stops the member; the server log reports it.
final class AuditFileWriter: Sendable {
    private static let period: Duration = .milliseconds(200)

    private let file: AuditFile
    private let log: Reporter
    /// Nil before the start and after the stop. The lock is held while changes are written.
    private let server: Mutex<Server?> = Mutex(nil)
    /// When each problem may be logged again.
    private let nextWarnings: Mutex<[String: ContinuousClock.Instant]> = Mutex([:])

    init(path: String, dataDirectory: String, log: Reporter) throws {
        (file, self.log) = (try AuditFile(path: path, dataDirectory: dataDirectory), log)
    }

    var usesStandardOutput: Bool { file.usesStandardOutput }

    func write(_ entry: AuditLog.Entry, isDenial: Bool) { file.write(entry, isDenial: isDenial) }

    func reopen() { file.reopen() }

    /// Call it before any listener opens, because clients can write before the member is ready.
    func prepare(_ starting: Server) {
        attempt("may miss or repeat changes, because its position is lost") { try file.loadPosition() }
        attempt { try starting.read(file.includeChanges) }
        savePosition()
    }

    /// Follows the change history of a member that is ready.
    func start(_ running: Server) {
        _ = try? running.call(.linearizableRead, on: MultiThreadedEventLoopGroup.singleton.any())
        attempt { try running.read(file.begin) }
        server.withLock { $0 = running }
        let thread = NIOThreadPool(numberOfThreads: 1)
        thread.start()
        Task {
            while try await thread.runIfActive({ self.server.withLock { self.writeChanges(of: $0) } }) {
                try await Task.sleep(for: Self.period)
            }
            try await thread.shutdownGracefully()
        }
    }

    /// Writes the remaining changes, unless the output is blocked. Call it before the member stops.
    func stop() { server.withLock { _ = writeChanges(of: $0.take()) } }

    /// Returns false if there is no member.
    private func writeChanges(of server: Server?) -> Bool {
        guard let server else { return false }
        attempt {
            let view: any OrderedView = try server.openView()
            defer { view.close() }
            try file.writeChanges(from: view)
        }
        savePosition()
        return true
    }

    private func savePosition() { attempt("cannot save its position") { try file.savePosition() } }

    /// Logs each problem at most once a minute.
    private func attempt(_ problem: String = "is falling behind", _ body: () throws -> Void) {
        do { try body() } catch {
            let isDue: Bool = nextWarnings.withLock { (next: inout [String: ContinuousClock.Instant]) in
                if let time: ContinuousClock.Instant = next[problem], time > .now { return false }
                next[problem] = .now + .seconds(60)
                return true
            }
            if isDue { log(.warning, "the audit log \(problem): \(error, as: "error")") }
        }
    }
}
