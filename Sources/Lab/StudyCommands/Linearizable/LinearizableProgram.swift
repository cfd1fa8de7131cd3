import FileAccess
import Glibc
import Linearizability
import TextForms

/// `synod linearizable --model M FILE…`: whether recorded histories are linearizable.
///
/// Exit codes: 0 all are, 1 one is not, 2 wrong command line or malformed history, 3 a search reached its bound.
struct LinearizableProgram {
    static let usage = """
        usage: linearizable --model MODEL [options] FILE…
               linearizable --model-program COMMAND [options] FILE…

        Check whether recorded histories are linearizable. Use - as FILE to read from
        standard input. docs/guides/histories.md describes the formats.

        options:
          --model MODEL      Sequential specification to check against: register (read,
                             write), cas-register (read, write, cas), kv (get, put,
                             append), queue (enqueue, dequeue), lock (acquire, release)
                             or \(MultiRegister.name) (txn).
          --initial VALUE    Initial value of all registers and keys, such as 0. A map
                             such as '{:x 1 :y 2}' sets a value for each key.
          --model-program COMMAND
                             Use your own model: a program in any language that
                             exchanges lines of JSON with the checker.
          --model-timeout S  Seconds to wait for each response from the model program
                             (default 30).
          --keyed            Each operation names one of several objects: its value is
                             [KEY VALUE], or KEY precedes the value.
          --no-keys          All operations act on one object, and a pair is one value.
          --json             Print one line of JSON for each history.
          --svg FILE         Also write a diagram to FILE. Requires a single history.
          --memory MIB       Memory limit of the search, in MiB (default 2048).
          --cut-down S       Seconds to spend on reducing a history that is not
                             linearizable, after printing the verdict (default 0.3).

        Exit codes: 0 linearizable, 1 not linearizable, 2 invalid command line or
        malformed history, 3 the memory limit was reached.
        """

    private let say: (String) -> Void
    private let complain: (String) -> Void
    private let models: [HistoryModel]

    /// `models`: your own, which `--model` names beside those of the library.
    init(
        models: [HistoryModel] = [], say: @escaping (String) -> Void, complain: @escaping (String) -> Void
    ) {
        self.models = models
        self.say = say
        self.complain = complain
    }

    func run(_ arguments: [String]) -> Int32 {
        LinearizableArguments.table.run(
            "linearizable", usage: Self.usage, arguments, LinearizableArguments(), say, complain
        ) { request, files in
            switch try request.model(for: files, others: models) {
            case .named(let model): return try check(files, request, model)
            case .program(let command):
                let program = try ProgramModel(command, patience: request.patience)
                return try check(files, request, program.model, vouch: program.vouch)
            }
        }
    }

    /// `vouch` throws when the model has failed, so that what was found with it means nothing.
    private func check(
        _ files: [String], _ request: LinearizableArguments, _ model: HistoryModel,
        vouch: () throws -> Void = {}
    ) throws -> Int32 {
        var codes: [Int32] = []
        for file in files {
            let verdict: HistoryVerdict
            do {
                let history = try HistoryReader(keys: request.keys ?? model.keys).read(try contents(of: file))
                if let pair = history.doubtfulPair {
                    complain(
                        "\(file): values such as \(pair) are treated as single values, because reads "
                            + "name no key; pass --keyed to treat them as a key and a value")
                }
                let limits = HistoryLimits(bytes: request.memoryBytes, cutDownTime: request.cutDownTime)
                verdict = try model.check(history, limits: limits) { verdict in
                    try vouch()
                    if !request.printsJSON { say(verdict.headline(name: file, model: model)) }
                }
                try vouch()
            } catch let error as HistoryError {
                complain(
                    "\(file): \(error)" + (error.isAboutKeys ? "; pass --keyed or --no-keys to choose" : "")
                )
                codes.append(2)
                continue
            }
            if request.printsJSON {
                say(verdict.json(name: file, model: model))
            } else {
                verdict.explanation.forEach(say)
                if request.initial == nil, let hint = verdict.hintAtInitialValue(model) {
                    ["", hint].forEach(say)
                }
            }
            if let picture = request.picture {
                try write(verdict.svg(name: file, model: model), to: picture)
            }
            switch verdict.outcome {
            case .linearizable: codes.append(0)
            case .violated: codes.append(1)
            case .boundReached, .undecided: codes.append(3)
            }
        }
        return [2, 1, 3].first(where: codes.contains) ?? 0
    }

    private func contents(of path: String) throws -> String {
        do { return try TextFile.read(path == "-" ? "/dev/stdin" : path) } catch {
            throw HistoryError(line: nil, "cannot be read: \(error.reason)")
        }
    }

    private func write(_ text: String, to path: String) throws {
        do { try LocalFile.write(Array(text.utf8), to: path, mode: 0o666) } catch {
            throw HistoryError(line: nil, "\(path) cannot be written: \(error.reason)")
        }
    }
}
