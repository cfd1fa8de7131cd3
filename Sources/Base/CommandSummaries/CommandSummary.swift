import TextForms

/// What help and shell completion show of a command that `synod-lab` or `synod-group` implements. `synod` reads it here,
/// so that it can list these commands without linking them.
package struct CommandSummary: Sendable {
    package let name: String
    /// A sentence for the list of commands.
    package let abstract: String
    /// The words that can follow the name to select a subcommand.
    package var subcommands: [String] = []

    package static let check = CommandSummary(
        name: "check", abstract: "Model-check a protocol by exploring all reachable states.")
    package static let simulate = CommandSummary(
        name: "simulate", abstract: "Run deterministic simulations with fault injection.",
        subcommands: ["members", "multicast", "migration", "snapshots", "programs"])
    package static let lab = CommandSummary(
        name: "lab", abstract: "Run, steer and visualize protocol scenarios.",
        subcommands: [
            "list", "run", "steer", "serve", "view", "flp", "cos418", "solve", "exercise", "export",
        ])
    package static let linearizable = CommandSummary(
        name: "linearizable", abstract: "Check whether a recorded history is linearizable.")

    /// The commands of `synod-lab`.
    package static let labCommands: [CommandSummary] = [.check, .simulate, .lab, .linearizable]

    /// The one command of `synod-group`.
    package static let group = CommandSummary(
        name: "group", abstract: "Run a gRPC sidecar that joins process groups for programs.",
        subcommands: ["status", "go-on", "snapshot"])

    /// Says in one line that `program` has no command `name`, and which of `known` was probably meant.
    package static func refusal(of name: String, by program: String, known: [String]) -> String {
        let hint = NearestName.hint(name, in: known + ["help"])
        return "\(program): unknown command \"\(name)\"\(hint); see \(program) help"
    }
}
