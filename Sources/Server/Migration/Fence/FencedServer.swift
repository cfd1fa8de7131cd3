import AdminAPI
import CommandSupport
import Coordination
import EtcdDialect
import FileAccess
import Glibc
import NIOCore
import ZooKeeperDialect

/// The host of `FenceAgent` for one server on this machine.
final class FencedServer {
    private static let exitLimit: TimeAmount = .seconds(10)

    let server: SourceServer
    let installation: Installation
    private(set) var report = FenceReport()
    private let address: SocketAddress
    private let say: (String) -> Void

    /// Nil if another agent runs for the server.
    init?(
        _ server: SourceServer, _ installation: Installation, waitsForOperator: Bool, forwards: Bool,
        say: @escaping (String) -> Void
    ) throws {
        guard installation.directories[0].lock() else { return nil }
        for directory in installation.directories { try directory.checkFenceable() }
        (self.server, self.installation, self.say) = (server, installation, say)
        address = try SocketAddress(hostAndPort: server.address)
        (report.isPresent, report.waitsForOperator, report.forwards) = (true, waitsForOperator, forwards)
        report.installation = installation.encoded
    }

    var mark: FenceAgent.Mark? { installation.directories.compactMap(\.mark).max { $0.attempt < $1.attempt } }

    private var listeners: [ListeningSocket] {
        let sockets: [ListeningSocket] = ListeningSocket.all().filter { $0.address.port == address.port }
        return address.isOfThisMachine ? sockets.filter { $0.accepts(address) } : sockets
    }

    func step(_ record: MigrationRecord) {
        report.request = max(report.request, record.request.number)
        let goal: FenceAgent.Goal = FenceAgent.goal(
            for: server.name, in: record, marked: mark, waitsForOperator: report.waitsForOperator
        ) { !listeners.isEmpty }
        var problem: String = ""
        do {
            switch goal {
            case .unchanged: break
            case .lifted:
                (report.fencedAttempt, report.tail) = (0, [])
                for directory in installation.directories { try directory.lift() }
                say(
                    "lifted the fence of \(server.name), because the cutover has not taken place; start that server again"
                )
            case .fenced(let wanted): if report.fencedAttempt != wanted.attempt { try fence(wanted, record) }
            }
        } catch { problem = String(MigrationFailure(error).description.prefix(500)) }
        if exchange(&report.problem, with: problem) != problem, !problem.isEmpty {
            say("\(server.name): \(problem)")
        }
    }

    private func fence(_ mark: FenceAgent.Mark, _ record: MigrationRecord) throws {
        for directory in installation.directories { try directory.fence(mark) }
        try endProcesses()
        (report.term, report.last, report.tail) = (0, 0, [])
        let folders: [String] = installation.directories.map(\.fenced)
        switch SourceKind(rawValue: record.source.kind) {
        case .zookeeper? where record.phase == .fencing:
            let tail = try ApacheLogTail(
                folder: folders[0], logFolder: folders[folders.count - 1], after: record.position,
                maxBytes: FenceReport.maxTailBytes)
            if let problem: String = FenceAgent.problem(withZooKeeperEpoch: tail.epoch) {
                throw MigrationFailure(problem)
            }
            (report.term, report.last, report.tail) = (tail.epoch, tail.last, tail.transactions)
        case .consul? where record.phase == .fencing:
            let term: UInt64 = try Self.consulTerm(in: folders[0])
            report.term = FenceAgent.reportedTerm(forConsulTerm: term, in: record)
        default: break
        }
        report.fencedAttempt = mark.attempt
        say(
            "fenced \(server.name): it has stopped, and its data is in \(installation.directories[0].path).fenced"
        )
    }

    /// Ends the server's program wherever it has a fenced file or the server's port open, such as after a restart by its
    /// supervisor. SIGKILL also ends a frozen server, and gives none the chance to leave its cluster and shrink the quorum.
    private func endProcesses() throws {
        let deadline: NIODeadline = .now() + Self.exitLimit
        let files: Set<FileIdentity> = installation.directories.reduce(
            Set(listeners.map { FileIdentity(socket: $0.inode) })
        ) { $0.union($1.fencedFiles) }
        while true {
            let holders: [LocalProcess] = LocalProcess.all().filter {
                $0.id != getpid() && $0.program == installation.program
                    && !$0.openFiles.isDisjoint(with: files)
            }
            guard !holders.isEmpty else { break }
            for process in holders where kill(process.id, SIGKILL) != 0 && errno != ESRCH {
                throw FileFailure("stop", "process \(process.id)")
            }
            guard NIODeadline.now() < deadline else {
                throw MigrationFailure("process \(holders[0].id) does not exit")
            }
            pause(.milliseconds(5))
        }
        // The kernel closes the sockets of a process shortly after its descriptors have gone.
        while listeners.contains(where: { files.contains(FileIdentity(socket: $0.inode)) }) {
            guard NIODeadline.now() < deadline else {
                throw MigrationFailure(
                    "a process that this user cannot see or stop listens at \(server.address)")
            }
            pause(.milliseconds(5))
        }
    }

    /// Consul keeps its term in either of two stores, and both exist after a change of the backend.
    private static func consulTerm(in folder: String) throws -> UInt64 {
        let terms: [UInt64] = try [("raft.db", "conf"), ("wal/wal-meta.db", "stable")].compactMap {
            (file: String, bucket: String) in
            guard access("\(folder)/\(file)", F_OK) == 0,
                let bytes: [UInt8] = try BoltValue.read("CurrentTerm", in: bucket, of: "\(folder)/\(file)"),
                bytes.count == 8
            else { return nil }
            // The newer store writes numbers with the lowest byte first.
            return (bucket == "stable" ? bytes.reversed() : bytes).reduce(0) { $0 << 8 | UInt64($1) }
        }
        guard let term: UInt64 = terms.max() else {
            throw MigrationFailure("cannot find Consul's term in its raft directory")
        }
        return term
    }
}
