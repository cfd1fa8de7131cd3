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

    /// Nil where help is asked for.
    var model: Model?
    /// As it was typed.
    var initial: String?
    /// For each answer of a program.
    var patience = Duration.seconds(30)
    /// Nil: as the model and the operations have it.
    var keys: HistoryReader.Keys?
    var files: [String] = []
    var printsJSON = false
    var picture: String?
    var memoryBytes = 2048 << 20
    var cutDownTime = Duration.milliseconds(300)

    struct Fault: Error, CustomStringConvertible {
        let description: String
    }

    /// `others`: models that can be named beside those of the library.
    init(_ arguments: [String], others: [HistoryModel] = []) throws {
        var named: String?
        var program: String?
        var rest = arguments[...]
        var isHelp = arguments.first == "help"
        while let argument = rest.popFirst() {
            let parts = argument.split(separator: "=", maxSplits: 1).map(String.init)
            guard argument.hasPrefix("--") || argument == "-h" else {
                files.append(argument)
                continue
            }
            func value() throws -> String {
                guard let value = parts.count == 2 ? parts[1] : rest.popFirst() else {
                    throw Fault(description: "\(parts[0]) needs a value")
                }
                return value
            }
            func seconds() throws -> Duration {
                let text = try value()
                guard let seconds = Double(text), (0...86_400).contains(seconds) else {
                    throw Fault(description: "\(parts[0]) needs a number of seconds, not \"\(text)\"")
                }
                return .milliseconds(Int(seconds * 1000))
            }
            switch parts[0] {
            case "--help", "-h": isHelp = true
            case "--json": printsJSON = true
            case "--keyed", "--no-keys":
                let asked: HistoryReader.Keys = parts[0] == "--keyed" ? .always : .never
                guard keys == nil || keys == asked else {
                    throw Fault(description: "--keyed and --no-keys contradict each other")
                }
                keys = asked
            case "--svg": picture = try value()
            case "--memory":
                let text = try value()
                guard let mebibytes = Int(text), (1...1_048_576).contains(mebibytes) else {
                    throw Fault(description: "--memory needs a number of MiB, not \"\(text)\"")
                }
                memoryBytes = mebibytes << 20
            case "--cut-down": cutDownTime = try seconds()
            case "--model": named = try value()
            case "--initial": initial = try value()
            case "--model-program": program = try value()
            case "--model-timeout": patience = try seconds()
            default:
                let known = [
                    "--model", "--keyed", "--no-keys", "--json", "--svg", "--memory", "--cut-down", "--help",
                    "--initial", "--model-program", "--model-timeout",
                ]
                throw Fault(description: "\(parts[0]) is no option\(NearestName.hint(parts[0], in: known))")
            }
        }
        if isHelp { return }
        switch (named, program) {
        case (let named?, nil): model = .named(try model(named, others))
        case (nil, let program?):
            guard initial == nil else {
                throw Fault(description: "a program says itself what its model begins with, not --initial")
            }
            model = .program(program)
        case (nil, nil): throw Fault(description: "--model is missing")
        case (_?, _?): throw Fault(description: "--model and --model-program contradict each other")
        }
        guard !files.isEmpty else { throw Fault(description: "name a file") }
        guard picture == nil || files.count == 1 else { throw Fault(description: "--svg goes with one file") }
    }

    private func model(_ name: String, _ others: [HistoryModel]) throws -> HistoryModel {
        if let other = others.first(where: { $0.name == name }) {
            guard initial == nil else { throw Fault(description: "\(name) takes no --initial") }
            return other
        }
        do {
            if name == MultiRegister.name { return try .multiRegister(initial: initial ?? "nil") }
            if let model = ObjectModel(rawValue: name) {
                return try initial.map { try HistoryModel(model, initial: $0) } ?? HistoryModel(model)
            }
        } catch { throw Fault(description: "--initial: \(error)") }
        let names = (Self.modelNames + others.map(\.name)).joined(separator: ", ")
        throw Fault(description: "there is no model \"\(name)\"; there are \(names)")
    }
}
