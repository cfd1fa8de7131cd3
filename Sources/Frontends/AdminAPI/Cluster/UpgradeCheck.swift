/// Decides whether any one member can be restarted without an outage or a loss of data.
///
/// It uses only responses that the previous release gives too, so that a new binary can check the cluster that it will upgrade.
package enum UpgradeCheck {
    /// Empty if the cluster is ready. All findings in the result are errors.
    package static func obstacles(_ status: AdminStatus, _ findings: [Finding]) -> [Finding] {
        var obstacles: [Finding] = findings.filter(isObstacle).map {
            Finding(.error, $0.check, $0.problem, remedy: $0.remedy)
        }
        if status.migration?.phase == "fencing" {
            obstacles.append(
                Finding(
                    .error, "migration", "A cutover is in progress.",
                    remedy: "Finish or abort it with synod migrate."))
        }
        if obstacles.isEmpty, status.failureTolerance == 0 {
            obstacles.append(
                Finding(
                    .error, "failure-tolerance",
                    "The failure tolerance is 0, so writes stop while a voter restarts.",
                    remedy: "Run at least 3 healthy voters, or plan for the downtime."))
        }
        return obstacles
    }

    private static func isObstacle(_ finding: Finding) -> Bool {
        finding.severity == .error && Finding.availabilityChecks.contains(finding.check)
            || ["partition", "admin-request", "lag"].contains(finding.check) || finding.isExpiredCertificate
    }
}
