/// The reason why a command line is wrong, as a sentence for its user.
package struct OptionError: Error, Hashable, Sendable, CustomStringConvertible {
    /// Every command that studies ends with this code when its command line is wrong.
    package static let exitCode: Int32 = 2

    package let description: String

    package init(_ description: String) { self.description = description }

    /// Writes the one line that refuses a command line, and returns the exit code.
    package static func refuse(_ reason: any Error, command: String, complain: (String) -> Void) -> Int32 {
        complain("\(command): \(reason); see \(command) --help")
        return exitCode
    }
}
