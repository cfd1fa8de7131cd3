/// The number of a release. Each release has another one, by which operators and members tell them apart.
package struct Release: Hashable, Sendable, Comparable, CustomStringConvertible {
    /// That of this program; the first heading of CHANGELOG.md has it as well.
    package static let current = Release(0, 6, 0)

    let major: UInt16
    let minor: UInt16
    let patch: UInt16

    init(_ major: UInt16, _ minor: UInt16, _ patch: UInt16) {
        self.major = major
        self.minor = minor
        self.patch = patch
    }

    package var description: String { "\(major).\(minor).\(patch)" }

    package static func < (one: Release, other: Release) -> Bool { one.number < other.number }

    /// In 48 bits.
    var number: UInt64 { UInt64(major) << 32 | UInt64(minor) << 16 | UInt64(patch) }

    /// Nil for 0, which is where releases that did not say theirs have nothing.
    init?(number: UInt64) {
        guard number > 0 else { return nil }
        self.init(
            UInt16(truncatingIfNeeded: number >> 32), UInt16(truncatingIfNeeded: number >> 16),
            UInt16(truncatingIfNeeded: number))
    }

    /// What an operator is told of a peer whose greetings have another form.
    static func advice(peerVersion version: UInt16) -> String {
        version < PeerGreeting.baseVersion
            ? """
            the peer runs synod 0.1, which cannot communicate with synod \(current), so a rolling \
            upgrade is not possible. Stop all members, then start each with synod \(current) on its \
            existing data directory
            """
            : "the peer uses version \(version) of the peer protocol, but synod \(current) uses "
                + "version \(PeerGreeting.baseVersion): start all members with the same release"
    }
}
