import Glibc

/// A failed system call on a file.
package struct FileFailure: Error, Hashable, CustomStringConvertible {
    /// What was tried, such as `open` or `write`.
    package let verb: String
    package let path: String
    /// The value of `errno`.
    package let code: Int32

    package init(_ verb: String, _ path: String, code: Int32 = errno) {
        (self.verb, self.path, self.code) = (verb, path, code)
    }

    /// The system's text for the error, such as "No such file or directory".
    package var reason: String { String(cString: strerror(code)) }

    package var description: String { "cannot \(verb) \(path): \(reason)" }
}
