import ArgumentParser
import ChubbyProtocol
import CommandSupport
import Glibc
import NIOCore
import NIOPosix
import SynodClient
import SynodClientTLS

/// How a command reaches a cell.
package struct CellOptions: ParsableArguments, Sendable {
    @Option(
        help:
            """
            Servers of the cell /ls/local, as HOST:PORT separated by commas. Default: SYNOD_CELL, \
            or else 127.0.0.1:2390.
            """
    )
    var endpoints: String?
    @Option(
        help: ArgumentHelp(
            """
            Servers of the cell /ls/NAME, as NAME=HOST:PORT,... Can be repeated. Other cells are \
            looked up in DNS, as NAME or NAME.$SYNOD_CELL_DOMAIN.
            """,
            valueName: "name=endpoints"))
    package var cell: [String] = []
    @Option(
        help: """
            Name of the session in listings and in the history, which passes no ACL. With mutual TLS, \
            the client certificate's common name is used instead. Default: USER.
            """) package var principal: String?
    @Option(
        help: "CA certificate (PEM) that verifies the servers. Enables TLS.")
    var cacert: String?
    @Option(help: "Client certificate (PEM) for mutual TLS. Requires --key.") var cert: String?
    @Option(help: "Private key (PEM) of the client certificate.") var key: String?

    package init() {}

    package func validate() throws {
        if let wrong = cell.first(where: { !$0.dropFirst().dropLast().contains("=") }) {
            throw ValidationError("--cell takes NAME=HOST:PORT, found \(wrong).")
        }
    }

    /// A session with the cell that a path names.
    package func connect(for path: String = "/ls/local") async throws -> Cell {
        let (name, environment) = (try CellPath.split(path).cell, ProcessInput.environment)
        if let named = cell.last(where: { $0.hasPrefix(name + "=") }) {
            return try await connect(to: String(named.dropFirst(name.count + 1)))
        }
        let local = endpoints ?? environment["SYNOD_CELL"].flatMap { $0.isEmpty ? nil : $0 }
        if name == "local" { return try await connect(to: local ?? "127.0.0.1") }
        // The cell that was named on purpose may be the one that has this name.
        if let local {
            let session = try await connect(to: local)
            if session.name == name { return session }
            await session.close()
        }
        return try await connect(to: name + (environment["SYNOD_CELL_DOMAIN"].map { "." + $0 } ?? ""))
    }

    private func connect(to endpoints: String) async throws -> Cell {
        var settings = ClientSettings(endpoints: [endpoints])
        if cacert ?? cert ?? key != nil {
            settings.encryption = try .tls(authority: cacert, certificate: cert, key: key)
        }
        do {
            return try await Cell(settings, principal: principal ?? ProcessInput.environment["USER"] ?? "")
        } catch let error as ClientError where error.code == .unavailable && settings.encryption != nil {
            guard let advice: String = TLSAdvice.explain(error.message) else { throw error }
            throw ClientError(error.code, "cannot connect to \(endpoints) over TLS: \(advice)")
        }
    }

    /// Runs a command's work in a session, until it is done or a signal comes. The session is closed in any case.
    package func run(
        _ command: String, for path: String = "/ls/local",
        _ work: @escaping @Sendable (Cell) async throws -> Void
    ) throws {
        try Self.interruptible(command) {
            let cell = try await connect(for: path)
            do { try await work(cell) } catch {
                await cell.close()
                throw error
            }
            await cell.close()
        }
    }

    /// SIGINT, SIGTERM, SIGHUP and a SIGPIPE that is sent to the process cancel the work, and a further SIGINT or SIGTERM
    /// ends the process. An error becomes a line and an exit code.
    package static func interruptible(_ command: String, _ work: @escaping @Sendable () async throws -> Void)
        throws
    {
        // Before the first thread, which would not have the mask.
        let signals = Signals([SIGTERM, SIGINT, SIGUSR2, SIGPIPE] + (Signals.ignoresHangup ? [] : [SIGHUP]))
        signal(SIGPIPE, SIG_IGN)
        let task = Task {
            defer { kill(getpid(), SIGUSR2) }
            try await work()
        }
        let received = signals.wait()
        if received != SIGUSR2 {
            task.cancel()
            // A terminal that closes causes several of these two, and the session must still be closed.
            var next = signals.wait()
            while next == SIGHUP || next == SIGPIPE { next = signals.wait() }
            if next != SIGUSR2 { throw ExitCode(128 + received) }
        }
        do {
            try MultiThreadedEventLoopGroup.singleton.any().makeFutureWithTask { try await task.value }.wait()
        } catch {
            if let code = error as? ExitCode { throw code }
            if received != SIGUSR2 { throw ExitCode(128 + received) }
            let reason = (error as? ClientError)?.message ?? (error as? UsageError)?.message ?? "\(error)"
            writeAll("synod \(command): \(reason)\n", to: 2)
            throw ExitCode(error is LockNotAcquired ? LockNotAcquired.exitCode : 1)
        }
    }
}
