import CommandSupport
import ConsulCLI

/// `consul validate`.
package enum ValidateCommand {
    package static let abstract: String = "Check configuration files without starting an agent."

    private static let flags: [ServerFlag] = [
        .option("config-format", .text, "Read every file in a directory, whatever its extension."),
        .option("quiet", .bool, "Print nothing if the configuration is valid."),
    ]

    package static var help: String {
        ConsulHelp.page(
            usage: "validate [options] FILE_OR_DIRECTORY...",
            text:
                "\(abstract)\n\nThe files must form a complete configuration. Keys that have no effect are listed.",
            sections: [("Command Options", flags)])
    }

    /// Returns the exit code.
    ///
    /// - Parameter names: lists the files in a directory, and throws for anything else.
    package static func run(_ arguments: [String], names: (String) throws(UsageError) -> [String]) -> Int32 {
        do throws(UsageError) {
            let (given, paths) = try GoSyntax.parseAll(arguments, flags: flags)
            let line = VerbLine(given: given, words: paths)
            guard !paths.isEmpty else { throw UsageError(message: "name at least one file or directory") }
            let sources: [String] = paths.map {
                (try? names($0)) == nil ? "-config-file=\($0)" : "-config-dir=\($0)"
            }
            let all: [String] = sources + line.texts("config-format").map { "-config-format=\($0)" }
            let configuration = try AgentConfiguration(
                all, read: ProcessInput.contents, names: names)
            let notices: [String] = try configuration.validate()
            try configuration.validateDefinitions(
                allowsScripts: configuration.isTrue("enable_script_checks", "enable_local_script_checks"))
            if !line.isTrue("quiet") {
                print((notices + ["Configuration is valid!"]).joined(separator: "\n"))
            }
            return 0
        } catch {
            writeAll("Config validation failed: \(error.message)\n", to: 2)
            return 1
        }
    }
}
