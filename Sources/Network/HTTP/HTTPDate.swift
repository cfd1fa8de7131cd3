import Glibc
import Synchronization
import TextForms

/// The time of a response as HTTP writes it (RFC 9110, section 5.6.7): `Sun, 06 Nov 1994 08:49:37 GMT`.
package enum HTTPDate {
    /// Written once in a second, and not for each of its answers.
    private static let last = Mutex((seconds: -1, text: ""))

    package static var now: String {
        let seconds = time(nil)
        return last.withLock { last in
            if last.seconds != seconds { last = (seconds, text(at: seconds)) }
            return last.text
        }
    }

    /// `seconds` since the epoch.
    package static func text(at seconds: Int) -> String { UTCTime(unixSeconds: seconds).http }
}
