import ArgumentParser

extension ParsableCommand {
    /// Returns the exit code: 2 for a command line that cannot be parsed, which is reported in one line.
    package static func run(arguments: [String]) -> Int32 {
        let name = configuration.commandName ?? _commandName
        do {
            var command = try parseAsRoot(arguments == ["help"] ? ["--help"] : arguments)
            try command.run()
            return 0
        } catch let code as ExitCode {
            return code.rawValue
        } catch  where exitCode(for: error) == .success {
            print(fullMessage(for: error))
            return 0
        } catch {
            let words = message(for: error).split(separator: "\n").first ?? "Invalid command line."
            writeAll("\(name): \(words) See \(name) --help.\n", to: 2)
            return 2
        }
    }
}
