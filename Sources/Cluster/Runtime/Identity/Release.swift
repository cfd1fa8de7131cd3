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

    /// Nil for 0, which names no release.
    init?(number: UInt64) {
        guard number > 0 else { return nil }
        self.init(
            UInt16(truncatingIfNeeded: number >> 32), UInt16(truncatingIfNeeded: number >> 16),
            UInt16(truncatingIfNeeded: number))
    }

    static let adviceForOlderPeer: String = """
        the peer runs synod 0.4 or earlier, which cannot work with synod \(current). Run synod 0.5 on all members \
        before you upgrade any of them further; see docs/operations/upgrading.md
        """

    static func advice(forNewerPeer version: UInt16) -> String {
        "the peer uses version \(version) of the peer protocol, but synod \(current) uses "
            + "version \(PeerGreeting.baseVersion): start all members with the same release"
    }
}
