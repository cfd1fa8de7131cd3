import Linearizability
import TextForms

/// The command line of `linearizable`.
struct LinearizableArguments {
    enum Model {
        case named(HistoryModel)
        /// A command for the shell.
        case program(String)
    }

    static let modelNames = ObjectModel.allCases.map(\.rawValue) + [MultiRegister.name]

    /// As it was typed.
    var initial: String?
    /// For each answer of a program.
    var patience = Duration.seconds(30)
    var printsJSON = false
    var picture: String?
    var memoryBytes = 2048 << 20
    var cutDownTime = Duration.milliseconds(300)
    private var named: String?
    private var program: String?
    private var isKeyed = false
    private var hasNoKeys = false

    /// Nil where the model and the operations decide.
    var keys: HistoryReader.Keys? { isKeyed ? .always : hasNoKeys ? .never : nil }

    /// The operands are the files of the histories.
    static var table: OptionTable<Self> {
        OptionTable(
            [
                .value("--model", .text("M")) { $0.named = $1 },
                .value("--initial", .text("V")) { $0.initial = $1 },
                .value("--model-program", .text("COMMAND")) { $0.program = $1 },
                .value("--model-timeout", .seconds) { $0.patience = $1 },
                .flag("--keyed") { $0.isKeyed = true },
                .flag("--no-keys") { $0.hasNoKeys = true },
                .flag("--json") { $0.printsJSON = true },
                .value("--svg", .text("FILE")) { $0.picture = $1 },
                .value("--memory", .number(1...1_048_576)) { $0.memoryBytes = $1 << 20 },
                .value("--cut-down", .seconds) { $0.cutDownTime = $1 },
            ], takesOperands: true)
    }

    /// Returns the model for `files`, or throws when the options do not fit together.
    ///
    /// - Parameter others: models that `--model` can name beside those of the library.
    func model(for files: [String], others: [HistoryModel] = []) throws -> Model {
        guard !(isKeyed && hasNoKeys) else {
            throw OptionError("--keyed and --no-keys cannot be used together")
        }
        let chosen: Model
        switch (named, program) {
        case (let named?, nil): chosen = .named(try model(named, others))
        case (nil, let program?):
            guard initial == nil else {
                throw OptionError(
                    "--initial cannot be used with --model-program, which sets its own initial state")
            }
            chosen = .program(program)
        case (nil, nil): throw OptionError("--model or --model-program is required")
        case (_?, _?): throw OptionError("--model and --model-program cannot be used together")
        }
        guard !files.isEmpty else { throw OptionError("expected at least one history FILE") }
        guard picture == nil || files.count == 1 else {
            throw OptionError("--svg requires exactly one history FILE")
        }
        return chosen
    }

    private func model(_ name: String, _ others: [HistoryModel]) throws -> HistoryModel {
        if let other = others.first(where: { $0.name == name }) {
            guard initial == nil else { throw OptionError("model \(name) does not support --initial") }
            return other
        }
        do {
            if name == MultiRegister.name { return try .multiRegister(initial: initial ?? "nil") }
            if let model = ObjectModel(rawValue: name) {
                return try initial.map { try HistoryModel(model, initial: $0) } ?? HistoryModel(model)
            }
        } catch { throw OptionError("--initial: \(error)") }
        let names = (Self.modelNames + others.map(\.name)).joined(separator: ", ")
        throw OptionError("unknown model \"\(name)\"; expected one of \(names)")
    }
}
