import Coordination
import TextForms

/// Numbers and times as Java writes them, since those who read the answers were made for it.
enum JavaForms {
    /// Four digits behind the point at most, and one at least: `0.0`, `2.8333`.
    static func decimal(_ value: Double) -> String { "\((value * 10_000).rounded() / 10_000)" }

    static func hex(_ value: Int64) -> String { "0x" + String(UInt64(bitPattern: value), radix: 16) }

    static func hex(_ session: SessionID) -> String { hex(session.rawValue) }

    /// `Fri Dec 18 21:46:59 UTC 2026`; milliseconds since 1970.
    static func date(_ milliseconds: Int64) -> String { UTCTime(unixSeconds: Int(milliseconds / 1000)).java }
}
