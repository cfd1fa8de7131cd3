import Foundation
import Linearizability
import Testing

@testable import StudyCommands

@Suite("Models on the command line") struct ModelOptionsTests {
    private func run(_ options: [String], _ history: String, models: [HistoryModel] = []) throws -> (
        code: Int32, text: String
    ) {
        let path = FileManager.default.temporaryDirectory.appending(path: "synod-\(UUID().uuidString)").path
        try history.write(toFile: path, atomically: true, encoding: .utf8)
        defer { try? FileManager.default.removeItem(atPath: path) }
        var lines: [String] = []
        let program = LinearizableProgram(
            models: models, say: { lines.append($0) }, complain: { lines.append($0) })
        let code = program.run(options + [path])
        return (code, lines.joined(separator: "\n"))
    }

    @Test(
        "who has not said what registers begin with is told of it, where that may be why",
        arguments: [
            ("register", "0 invoke read\n0 ok read 0\n"),
            ("cas-register", "0 invoke cas [0 1]\n0 ok cas [0 1]\n"),
            ("multi-register", "0 invoke txn [[r x nil]]\n0 ok txn [[r x 0]]\n"),
        ])
    func initial(model: String, history: String) throws {
        let options = ["--model", model, "--cut-down", "60"]
        let (code, text) = try run(options, history)
        #expect(code == 1 && text.contains("Nothing has written 0") && text.contains("--initial"))
        #expect(try run(options + ["--initial", "0"], history).code == 0)
        #expect(try !run(options + ["--initial", "1"], history).text.contains("--initial"))
    }

    @Test("--keyed and --no-keys decide where the history does not")
    func keys() throws {
        var unsaid = LinearizableArguments()
        try LinearizableArguments.table.parse(["--model", "lock", "file"], into: &unsaid)
        #expect(unsaid.keys == nil)
        let locks = "0 invoke acquire a\n0 ok acquire a\n1 invoke acquire b\n1 ok acquire b"
        #expect(try run(["--model", "lock", "--keyed"], locks).code == 0)
        #expect(try run(["--model", "lock", "--no-keys"], locks).code == 1)
        let (code, text) = try run(["--model", "lock", "--keyed", "--no-keys"], locks)
        #expect(code == 2 && text.contains("cannot be used together"))
    }

    @Test("no value at first explains a read behind a write, and none is proposed")
    func noHint() throws {
        let (code, text) = try run(
            ["--model", "register"], "0 invoke write 1\n0 ok write 1\n0 invoke read\n0 ok read 0\n")
        #expect(code == 1 && !text.contains("--initial"))
    }

    @Test("a program of one's own names its models")
    func named() throws {
        let never = HistoryModel(name: "never", initial: 0, changes: ["go"]) { _, _ in nil }
        let (code, text) = try run(["--model", "never"], "0 invoke go\n0 ok go\n", models: [never])
        #expect(code == 1 && text.contains("NOT linearizable as never"))
    }

    private static let greeting =
        #"echo '{"name": "counter", "initial": 0, "changes": ["add"], "reads": ["read"]}'; "#
    /// In the language of the shell, which every machine has.
    private static let counter =
        greeting + #"""
            member() { rest=${line#*\"$1\":}; echo "${rest%%,*}"; }
            while read -r line; do
              sum=$(member state)
              if [ $(member f) = '"add"' ]; then echo "[$((sum + $(member argument)))]"
              elif [ $(member answer) = $sum ]; then echo "[$sum]"
              else echo '[]'; fi
            done
            """#
    private static func sums(_ found: Int) -> String {
        "0 invoke add 2\n1 invoke add 3\n1 ok add 3\n1 invoke read\n1 ok read \(found)\n"
    }

    @Test("a program in any language is a model", arguments: [(3, 0 as Int32), (5, 0), (2, 1)])
    func program(found: Int, code: Int32) throws {
        let result = try run(["--model-program", Self.counter], Self.sums(found))
        #expect(result.code == code && result.text.contains("linearizable as counter"), "\(result.text)")
    }

    @Test(
        "where a program fails there is no verdict, but what it has done",
        arguments: [
            ("exit 3", "has ended without an answer"),
            ("echo hello", #"is "hello", and no object with "initial""#),
            (#"echo '{"initial": 0, "chnages": []}'"#, "did you mean changes?"),
            (greeting, "of line 1, the model's program has ended"),
            (greeting + "read a; echo 7", #"answers "7", which is no array"#),
            (greeting + "read a; echo '[1, 2]'", #"lacks "deterministic": false"#),
            (greeting + #"read a; echo '{"error": "too much"}'"#, "says: too much"),
            (greeting + "i=0; while read a; do i=$((i + 1)); echo [$i]; done", "has it among its reads"),
        ])
    func failing(command: String, reason: String) throws {
        let (code, text) = try run(["--model-program", command], Self.sums(5))
        #expect(code == 2 && text.contains(reason) && !text.contains("linearizable as"), "\(text)")
    }

    @Test("a program that does not answer is not waited for without end")
    func silent() throws {
        let (code, text) = try run(["--model-program", "read a", "--model-timeout", "0.05"], Self.sums(5))
        #expect(code == 2 && text.contains("does it flush"))
    }

    @Test(
        "values reach a program as JSON",
        arguments: [
            ("nil", "null"), ("3", "3"), ("-0.5e3", "-0.5e3"), ("007", #""007""#), ("1.", #""1.""#),
            ("true", "true"),
            (#""a b""#, #""a b""#), (#"[1 [:x nil] "4 2"]"#, #"[1,["x",null],"4 2"]"#),
            ("{:b 1 :a 2}", #"{"a":2,"b":1}"#),
        ])
    func values(written: String, json: String) throws {
        let command =
            Self.greeting
            + #"read -r line; case $line in *'"argument":\#(json),'*) echo '[0]';; *) echo '[]';; esac"#
        #expect(try run(["--model-program", command], "0 invoke add \(written)\n0 ok add\n").code == 0)
    }
}
