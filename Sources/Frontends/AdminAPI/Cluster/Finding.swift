/// One thing that `synod admin doctor` or `synod migrate check` reports.
package struct Finding: Equatable, AdminMessage {
    package enum Severity: String, Decodable, Sendable, JSONConvertible {
        /// Requests fail now, or will soon.
        case error
        case warning
    }

    package let severity: Severity
    /// A stable name for scripts.
    package let check: String
    package let problem: String
    package let remedy: String

    package init(_ severity: Severity, _ check: String, _ problem: String, remedy: String) {
        (self.severity, self.check, self.problem, self.remedy) = (severity, check, problem, remedy)
    }

    /// Members of all releases end the problem of an expired certificate with these words.
    static let expired: String = "has expired."

    var isExpiredCertificate: Bool { check == "certificate" && problem.hasSuffix(Self.expired) }

    /// The checks whose errors stop writes or cost a voter. A cause comes before its consequences.
    static let availabilityChecks: [String] = [
        "split", "second-cluster", "files-missing", "disk-full", "store-quota", "alarm", "copied-directory",
        "wal-repair", "wal-damage", "lost-vote",
        "partition", "member-down", "quorum",
    ]
}

/// A size for people, such as `1.5 MiB`.
package func byteSize(_ bytes: Int) -> String {
    let units: [String] = ["KiB", "MiB", "GiB", "TiB", "PiB", "EiB"]
    guard bytes >= 1024 else { return "\(bytes) B" }
    let exponent: Int = (Int.bitWidth - 1 - bytes.leadingZeroBitCount) / 10
    let tenths = Int((Double(bytes) * 10 / Double(1 << (10 * exponent))).rounded())
    return "\(tenths / 10).\(tenths % 10) \(units[exponent - 1])"
}
