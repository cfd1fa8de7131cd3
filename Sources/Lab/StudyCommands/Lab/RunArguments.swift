import SpaceTime
import TextForms

/// The options of the commands that write a run: `lab run`, `lab steer` and `lab view`.
struct RunArguments {
    /// The command's own options as the user typed them, by their names without dashes.
    var values: [String: String] = [:]
    var output = RunOutput()

    /// `--format`, `--out`, and the command's own options. A flag that stands alone has the value `yes`.
    static func table(_ own: [(name: String, isFlag: Bool)], takesFiles: Bool = false) -> OptionTable<Self> {
        var rows = own.map { name, isFlag -> OptionRow<Self> in
            isFlag
                ? .flag("--\(name)", setWithText: { $0.values[name] = $1 ?? "yes" })
                : .value("--\(name)", .text("VALUE")) { $0.values[name] = $1 }
        }
        rows.append(.value("--format", .choice(of: RunForm.self)) { $0.output.form = $1 })
        rows.append(.value("--out", .text("FILE")) { $0.output.path = $1 })
        return OptionTable(rows, takesOperands: takesFiles)
    }
}
