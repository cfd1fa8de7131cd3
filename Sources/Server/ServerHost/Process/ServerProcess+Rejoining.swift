import CommandSupport
import Glibc

// ZooKeeper's operators for Kubernetes promote an observer by removing it and adding it as a participant while it
// runs. A removed member's ID is never valid again, so the process starts over with an empty data directory.
extension ServerProcess {
    func shouldRejoin(after failure: String) -> Bool {
        failure.hasPrefix("the member has been permanently removed")
            && settings.rejoinsAfterRemoval?() == true
    }

    /// Sets the stopped member's data aside and restarts. Returns an exit code if that fails.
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
        return restart(to: "rejoin the ensemble", startedAt: start, signals)
    }
}
