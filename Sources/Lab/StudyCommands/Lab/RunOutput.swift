import FileAccess
import SpaceTime
import TextForms

/// How a run is written, and where to.
struct RunOutput {
    static let usage = "[--format FORMAT] [--out FILE]"

    /// The lines that these two options have in a command's help.
    static let help: String = [
        HelpText.entry(
            "--format FORMAT", "Output format: \(RunForm.words(separator: ", ")) (default text).", column: 22),
        HelpText.entry("--out FILE", "Write the run to FILE, and print only its summary.", column: 22),
    ].joined(separator: "\n")

    /// Nil unless the user names one; the run is then written as text.
    var form: RunForm?
    /// Nil for the terminal.
    var path: String?

    /// `say` writes a line.
    func put(_ run: SpaceTimeRun, say: (String) -> Void) throws {
        try put((form ?? .text).text(of: run), summary: run.summary, say: say)
    }

    /// Prints `text`, or writes it to the file and prints `summary`.
    func put(_ text: String, summary: [String], say: (String) -> Void) throws {
        guard let path else {
            // `say` ends the line itself.
            return say(text.hasSuffix("\n") ? String(text.dropLast()) : text)
        }
        do { try LocalFile.write(Array(text.utf8), to: path, mode: 0o666) } catch {
            throw OptionError("\(path) cannot be written: \(error.reason)")
        }
        summary.forEach(say)
    }
}
