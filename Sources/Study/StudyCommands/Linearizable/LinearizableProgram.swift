import Glibc
import Linearizability
import TextForms

/// `synod linearizable --model M FILE…`: whether recorded histories are linearizable.
///
/// Exit codes: 0 all are, 1 one is not, 2 wrong command line or malformed history, 3 a search reached its bound.
struct LinearizableProgram {
    static let usage = """
        usage: linearizable --model \(LinearizableArguments.modelNames.joined(separator: "|")) [options] FILE…
               linearizable --model-program COMMAND [options] FILE…

          --model M       what the operations are held against: \
        read, write, cas; get, put, append; enqueue, dequeue; acquire, release; txn
          --initial V     what registers and keys begin with, such as 0; a map such as '{:x 1 :y 2}' gives each its own
          --model-program COMMAND
                          a model of your own, in any language: a program that answers lines of JSON (docs/guides/histories.md)
          --model-timeout S
                          seconds that such a program may take for an answer (default 30)
          --keyed         each operation is about one of several objects: the value is [KEY VALUE], or KEY stands before it
          --no-keys       all are about one object, and a value of two is one value
          --json          one line of JSON for each history
          --svg FILE      also a picture of the one history
          --memory MIB    for what a search remembers (default 2048)
          --cut-down S    seconds, once the verdict is printed, for showing why it is not (default 0.3)

        A file that is named - is standard input. Exit code 0: linearizable, 1: not, 2: wrong command line or
        malformed history, 3: the bound on memory was reached.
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
                        "\(file): values such as \(pair) are taken for one value each, as reads name no key; "
                            + "--keyed takes them for a key and a value")
                }
                let limits = HistoryLimits(bytes: request.memoryBytes, cutDownTime: request.cutDownTime)
                verdict = try model.check(history, limits: limits) { verdict in
                    try vouch()
                    if !request.printsJSON { say(verdict.headline(name: file, model: model)) }
                }
                try vouch()
            } catch let error as HistoryError {
                complain(
                    "\(file): \(error)" + (error.isAboutKeys ? "; --keyed or --no-keys says which it is" : "")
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
        guard let file = fopen(path == "-" ? "/dev/stdin" : path, "r") else {
            throw HistoryError(line: nil, "cannot be read: \(String(cString: strerror(errno)))")
        }
        defer { fclose(file) }
        var bytes: [UInt8] = []
        var piece = [UInt8](repeating: 0, count: 1 << 16)
        while true {
            let count = fread(&piece, 1, piece.count, file)
            if count == 0 { break }
            bytes += piece[..<count]
        }
        guard ferror(file) == 0 else {
            throw HistoryError(line: nil, "cannot be read: \(String(cString: strerror(errno)))")
        }
        guard !bytes.starts(with: [0xFF, 0xFE]), !bytes.starts(with: [0xFE, 0xFF]) else {
            throw HistoryError(line: 1, "this is UTF-16; save it as UTF-8")
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    private func write(_ text: String, to path: String) throws {
        guard let file = fopen(path, "w") else {
            throw HistoryError(line: nil, "\(path) cannot be written: \(String(cString: strerror(errno)))")
        }
        let isWritten = fputs(text, file) >= 0
        guard fclose(file) == 0, isWritten else {
            throw HistoryError(line: nil, "\(path) cannot be written: \(String(cString: strerror(errno)))")
        }
    }
}
