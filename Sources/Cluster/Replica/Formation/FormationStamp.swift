import Automata

/// When and how a cluster was formed, as the nonce of its formation records it.
///
///     10 bits   marker
///      1 bit    deliberate
///     42 bits   Unix time in milliseconds
///     11 bits   random
///
/// Releases before 0.5 drew all 64 bits at random. The times of a machine whose clock is not set repeat, so it draws a
/// random time before `earliestMilliseconds`.
package struct FormationStamp: Hashable, Sendable {
    private static let marker: UInt64 = 0x2d6
    /// 2025-01-01.
    package static let earliestMilliseconds: Int64 = 1_735_689_600_000
    private static let randomBits: UInt64 = 11
    private static let timeBits: UInt64 = 42
    private static let deliberateBit: UInt64 = 1 << (timeBits + randomBits)
    private static let markerShift: UInt64 = timeBits + randomBits + 1

    /// The time and the random bits.
    private let order: UInt64

    /// Nil for a nonce without a time.
    package init?(nonce: UInt64) {
        order = nonce & (Self.deliberateBit - 1)
        guard nonce >> Self.markerShift == Self.marker, unixMilliseconds >= Self.earliestMilliseconds else {
            return nil
        }
    }

    package var unixMilliseconds: Int64 { Int64(order >> Self.randomBits) }

    /// Whether an operator made the cluster from existing data, as by a restore. Nil if the nonce does not say.
    package static func isDeliberate(nonce: UInt64) -> Bool? {
        nonce >> markerShift == marker ? nonce & deliberateBit != 0 : nil
    }

    /// The nonce of a new formation.
    package static func nonce(unixMilliseconds: Int64, isDeliberate: Bool, random: UInt64) -> UInt64 {
        let isClockSet: Bool = unixMilliseconds >= earliestMilliseconds && unixMilliseconds >> timeBits == 0
        let time: UInt64 =
            isClockSet ? UInt64(unixMilliseconds) : (random >> randomBits) % UInt64(earliestMilliseconds)
        let order: UInt64 = time << randomBits | random & (1 << randomBits - 1)
        return marker << markerShift | (isDeliberate ? deliberateBit : 0) | order
    }

    /// The nonce with a time that is later by `span`. A nonce without a time stays as it is.
    static func advance(_ nonce: UInt64, by span: TimeSpan) -> UInt64 {
        guard let stamp = FormationStamp(nonce: nonce) else { return nonce }
        return self.nonce(
            unixMilliseconds: stamp.unixMilliseconds + Int64(span.nanoseconds / 1_000_000),
            isDeliberate: nonce & deliberateBit != 0, random: nonce)
    }
}
