import AdminAPI
import CommandSupport
import Coordination
import FileAccess
import NIOCore

/// How a server of the source is installed on this machine. It is taken from the process that listens on the server's
/// address, so that a mistyped path cannot fence the wrong directory.
struct Installation {
    /// The name of its executable.
    let program: String
    /// The addresses on which it listens for clients, as `HOST:PORT`.
    let clientListeners: [String]
    /// The first is beside the file with the server's ID.
    let directories: [StateDirectory]

    var encoded: [UInt8] {
        Array(
            ([program, clientListeners.joined(separator: ",")] + directories.map(\.path)).joined(
                separator: "\0"
            ).utf8)
    }

    /// Nil if the server is on another machine.
    ///
    /// - Parameter isNamed: the operator says that it is here, so that only its port has to match.
    init?(of server: SourceServer, in source: MigrationSource, isNamed: Bool) throws {
        guard let address = try? SocketAddress(hostAndPort: server.address),
            isNamed || address.isOfThisMachine
        else {
            return nil
        }
        guard ProcessTable.isOfThisNamespace else {
            throw MigrationFailure(
                "/proc belongs to another PID namespace, so this command cannot find \(server.label)")
        }
        let sockets: [ListeningSocket] = ListeningSocket.all()
        let known: [String] = String(decoding: server.agent.installation, as: UTF8.self)
            .split(separator: "\0", omittingEmptySubsequences: false).map(String.init)
        // Behind NAT only the port matches. But a fenced server does not listen, so that would be another one's.
        let mayMatchByPort: Bool = isNamed && !address.isOfThisMachine && server.agent.fencedAttempt == 0
        if let socket: ListeningSocket = sockets.first(where: { $0.accepts(address) })
            ?? sockets.first(where: { mayMatchByPort && $0.address.port == address.port })
        {
            guard
                let process = LocalProcess.all().first(where: {
                    $0.openFiles.contains(FileIdentity(socket: socket.inode))
                })
            else {
                throw MigrationFailure(
                    "cannot see the process of \(server.label); run this command as root or as that server's user, and in its PID namespace"
                )
            }
            try self.init(of: process, server, source, sockets)
        } else if known.count > 2 {
            self.init(
                known[0], known[1].split(separator: ",").map(String.init),
                try known[2...].map(StateDirectory.init))
        } else {
            return nil
        }
        guard !server.id.isEmpty else { return }
        let file: String = directories[0].sibling(
            source.kind == SourceKind.consul.rawValue ? "node-id" : "myid")
        // Consul has no such file if its configuration names the ID.
        if let bytes: [UInt8] = try? LocalFile.read(file),
            trimmed(String(decoding: bytes, as: UTF8.self)) != server.id
        {
            throw MigrationFailure("\(directories[0].path) belongs to another server than \(server.label)")
        }
    }

    private init(_ program: String, _ clientListeners: [String], _ directories: [StateDirectory]) {
        (self.program, self.clientListeners, self.directories) = (program, clientListeners, directories)
    }

    private init(
        of process: LocalProcess, _ server: SourceServer, _ source: MigrationSource,
        _ sockets: [ListeningSocket]
    )
        throws
    {
        func directory(_ name: String, holding files: [String]) -> [String] {
            // An agent may have crashed after it had renamed the directory, and before it killed the server.
            let suffixes: [String] = files.flatMap { ["/\(name)/\($0)", "/\(name).fenced/\($0)"] }
            return process.openPaths.compactMap { (path: String) in
                suffixes.first(where: path.hasSuffix).map { path.dropLast($0.count) + "/" + name }
            }
        }
        var ports: [Int] = [server.clientAddress].compactMap { Int($0.split(separator: ":").last ?? "") }
        var paths: [String]
        switch SourceKind(rawValue: source.kind) {
        case .etcd?: paths = directory("member", holding: ["snap/db"])
        case .consul?:
            paths = directory("raft", holding: ["raft.db", "wal/wal-meta.db"])
            ports = try source.urls().map { Int($0.port) }
        case .zookeeper?:
            let text: String? = try process.arguments.last.map {
                try ProcessInput.contents(process.resolve($0))
            }
            let configuration = JavaProperties(text ?? "")
            paths = ["dataDir", "dataLogDir"].compactMap { configuration[$0].map { $0 + "/version-2" } }
            if ports.isEmpty {
                ports = ["clientPort", "secureClientPort"].compactMap {
                    configuration[$0].flatMap { Int($0) }
                }
            }
            ports = Array(ports.prefix(1))
        case .synod?, nil: paths = []
        }
        var seen: Set<FileIdentity?> = []
        paths = paths.map(process.resolve).filter { seen.insert(FileIdentity(path: $0)).inserted }
        guard !paths.isEmpty else {
            throw MigrationFailure(
                "\(process.program) (process \(process.id)) listens at \(server.address), but has no data of \(source.kind); "
                    + "if the server is in a container, run this command in its network namespace")
        }
        let open: Set<FileIdentity> = process.openFiles
        let listeners: [ListeningSocket] = sockets.filter {
            ports.contains($0.address.port ?? 0) && open.contains(FileIdentity(socket: $0.inode))
        }
        self.init(process.program, listeners.map(\.address.hostAndPort), try paths.map(StateDirectory.init))
    }
}
