extension StudyCommand {
    /// The words that can follow the command's name to select a subcommand.
    package var subcommands: [String] {
        switch name {
        case "lab": LabCommand.names
        case "simulate": ["members", "multicast", "migration"] + SimulateSnapshots.allCases.map(\.rawValue)
        default: []
        }
    }
}
