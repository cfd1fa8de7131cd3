import CommandSupport
import FileAccess
import Glibc
import Runtime

extension ServerProcess {
    /// A disk or memory that damages every new store must not make the process restart in a tight loop.
    private static let shortestRun: Duration = .seconds(2)

    /// Replaces the stopped server by a new process with the same ID, arguments and environment. Returns an
    /// exit code if a signal or an error prevents the restart.
    func restart(startedAt start: ContinuousClock.Instant, _ signals: Signals) -> Int32 {
        let pause: Duration = max(.zero, Self.shortestRun - (ContinuousClock.now - start))
        if let signal = signals.wait(milliseconds: Int(pause / .milliseconds(1))) {
            log(.info, "stopping on signal \(signal, as: "signal")")
            return 1
        }
        OutputQueue.flushAll()
        execv(Self.runningProgram, CommandLine.unsafeArgv)
        log(
            .fatal,
            "cannot restart: \(String(cString: strerror(errno)), as: "error"). Start the member again"
        )
        return 1
    }

    /// Sets the stopped member's data aside and restarts. Returns an exit code if that fails.
    ///
    /// ZooKeeper's operators for Kubernetes promote an observer by removing it and adding it as a participant while it runs.
    /// A removed member's ID is never valid again, so the process starts over with an empty data directory.
    func rejoin(startedAt start: ContinuousClock.Instant, _ signals: Signals) -> Int32 {
        let suffix: String = ".removed-\(time(nil))"
        for directory: String in [settings.server.logDirectory, settings.server.dataDirectory].compactMap(
            \.self)
        {
            guard rename(directory, directory + suffix) == 0 else {
                log(
                    .fatal,
                    "cannot rename \(directory, as: "path"): \(String(cString: strerror(errno)), as: "error"). To rejoin, start the server with an empty data directory"
                )
                return 1
            }
            log(
                .info,
                "moved the removed member's data to \(directory + suffix, as: "path"); you can delete it")
        }
        return restart(startedAt: start, signals)
    }

    /// The path by which the process was started keeps its name in `ps`, but an upgrade may have replaced that file.
    private static var runningProgram: String {
        let running: String = "/proc/self/exe"
        let name: String = CommandLine.arguments.first ?? ""
        let folders: [Substring] = ProcessInput.environment["PATH"]?.split(separator: ":") ?? []
        let candidates: [String] = name.contains("/") ? [name] : folders.map { "\($0)/\(name)" }
        var own: stat = stat()
        guard stat(running, &own) == 0 else { return candidates.first { access($0, X_OK) == 0 } ?? name }
        return candidates.first { path in
            var file: stat = stat()
            return stat(path, &file) == 0 && file.st_dev == own.st_dev && file.st_ino == own.st_ino
        } ?? running
    }
}
