import FileAccess
import Glibc

/// Standard error, where progress and complaints go, so that standard output is the result alone.
enum Terminal {
    static var isThere: Bool { isatty(2) == 1 }

    static func complain(_ text: String) { put(text + "\n") }

    /// Takes the place of the line before.
    static func replaceLine(_ text: String) { put("\r\u{1B}[K" + text) }

    private static func put(_ text: String) { StandardStreams.write(Array(text.utf8), to: 2) }
}
