import CommandSupport
import ServerConfiguration
import TextForms

extension FlagHelp {
    /// The page that `synod flags` prints, and that the packages have in their manual.
    package static var markdown: String {
        var text: String = serveMarkdown
        for command: FileCommand in FileCommand.all {
            text += "\n## `synod \(command.name)`\n\n\(command.abstract)\n\n"
            text += "Usage: `synod \(command.name) FILE [flags]`\n\n\(table(command.flags))"
        }
        return text
    }

    /// The text of `--help` of a command that has a file.
    static func usage(_ command: FileCommand) -> String {
        var text: String = "Usage: synod \(command.name) FILE [flags]\n\n\(command.abstract)\n\n"
        text += command.discussion
        while text.hasSuffix("\n") { text.removeLast() }
        text += "\n\nFlags, with their defaults in quotes:"
        for flag: ServerFlag in command.flags { text += "\n\(entry(flag))" }
        return HelpText.wrapped(text)
    }
}
