import CommandSupport
import TLS

extension TLSSettings {
    /// The values of a flag or key, with its name for messages. An empty list keeps the default.
    package typealias NamedList = (name: String, values: [String])

    /// Applies lists that were written for Java, which has more cipher suites than Synod.
    package mutating func restrict(versions names: NamedList, suites: NamedList, _ notices: inout [String])
        throws(UsageError)
    {
        var listed: [Version] = []
        for name in names.values {
            guard let version = Version(rawValue: name) else {
                let known: String = Version.allCases.map(\.rawValue).joined(separator: ", ")
                throw UsageError(message: "\(names.name): unknown version \(name); expected one of \(known)")
            }
            listed.append(version)
        }
        if let least = listed.min(), let most = listed.max() { versions = least...most }
        guard !suites.values.isEmpty else { return }
        let latest: [String] = suites.values.filter(CipherSuites.ofLatestVersion.contains)
        let earlier: [String] = suites.values.filter(CipherSuites.selectable.contains)
        let unknown: [String] = suites.values.filter { !latest.contains($0) && !earlier.contains($0) }
        if !unknown.isEmpty {
            notices.append(
                "\(suites.name): ignoring unsupported cipher suites: \(unknown.joined(separator: ", "))")
        }
        // A version is disabled if none of its suites is listed.
        let least: Version = earlier.isEmpty ? max(versions.lowerBound, .tls13) : versions.lowerBound
        let most: Version = latest.isEmpty ? min(versions.upperBound, .tls12) : versions.upperBound
        guard least <= most, latest.count + earlier.count > 0 else {
            throw UsageError(
                message:
                    "\(suites.name): none of the listed cipher suites is supported with the TLS versions in \(names.name)"
            )
        }
        versions = least...most
        cipherSuites = earlier.isEmpty ? nil : earlier
    }
}
