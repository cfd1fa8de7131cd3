import SpaceTime
import Testing

@Suite("Logs for ShiViz") struct LogTests {
    private func read(_ text: String, _ reader: RunReader = RunReader()) throws -> (
        run: SpaceTimeRun, remarks: [String]
    ) {
        try reader.read([("log", text)])
    }

    /// All of one run: a starts and calls, and b hears of it.
    private static let layouts: [String] = [
        "a {\"a\":1}\nstarts\na {\"a\":2}\ncalls\nb {\"a\":2, \"b\":1}\nhears\n",
        "starts\na {\"a\":1}  \ncalls \na {\"a\":2}\t\n\nhears\nb {\"b\":1,\"a\":2} \n\n",
        "a {\"a\":2}\ncalls\nb {\"a\":2, \"b\":1}\nhears\na {\"a\":1, \"b\":0}\nstarts",
        "17 a {\"a\":1}\nstarts\n18 a {\"a\":2}\ncalls\n19 b {\"a\":2, \"b\":1}\nhears\n",
        "[INFO] [/user/a] {\"a\" : 1} starts\n[INFO] [/user/a] {\"a\" : 2} calls\n[a bad day] [/user/b] {\"a\" : 2, \"b\" : 1} hears\n",
        "a {'a': 1} starts\na {'a': 2} calls\nb {'a': 2, 'b': 1} hears\n",
        #"(?<event>\w+)@(?<host>\w+) (?<clock>{.*})"#
            + "\n\nstarts@a {\"a\":1} \ncalls@a {\"a\":2}\nhears@b {\"a\":2,\"b\":1}\n",
        #"(?<host>\S*) (?<clock>{.*})\n(?<event>.*)"#
            + "\na {\"a\":1}\nstarts\na {\"a\":2}\ncalls\nb {\"a\":2, \"b\":1}\nhears\n",
        #"""
        TLC2 Version 2
        State 1: <Init line 3, col 3 of module M>
        /\ x = 0

        State 2: <starts line 4, col 3 of module M>
        /\ Host = a
        /\ Clock = "{\"a\":1,\"b\":0}"

        State 3: <calls line 5, col 3 of module M>
        /\ Clock = "{\"a\":2,\"b\":0}"
        /\ Host = "a"

        State 4: <hears line 6, col 3 of module M>
        /\ Host = b
        /\ Clock = "{\"a\":2,\"b\":1}"
        """#,
    ]

    @Test(
        "every layout gives the same run, however the file was saved", arguments: layouts,
        ["\n", "\r\n", "\r"])
    func sameRun(text: String, end: String) throws {
        let (run, remarks) = try read(text.replacing("\n", with: end))
        #expect(run.processes == ["a", "b"] && remarks.isEmpty)
        #expect(run.events.map(\.sentence) == ["starts", "calls", "hears"])
        #expect(run.events.map(\.clock) == [[1, 0], [2, 0], [2, 1]])
        #expect(run.messages.map { [$0.sentBy, $0.receivedBy] } == [[1, 2]])
    }

    @Test(
        "what happened may look like a timestamp, a delimiter or a journal",
        arguments: ["got from a {\"a\":1}", "put {\"x\":1}", "=== begins ===", "{\"op\": \"put\"}"])
    func misleadingTexts(text: String) throws {
        for log in [
            "\(text)\na {\"a\":1}\n\(text)\na {\"a\":2}\n", "a {\"a\":1}\n\(text)\na {\"a\":2}\n\(text)\n",
        ] {
            #expect(try read(log).run.events.map(\.sentence) == [text, text])
        }
    }

    @Test("an event behind something else on its line is found by the expression of the file too")
    func behindNoise() throws {
        let log =
            #"\[(?<host>\w)\] (?<clock>{.*}) (?<event>.*)"#
            + "\n\n[a] {\"a\":1} starts\n...[a] {\"a\":2} ends\n"
        #expect(try read(log).run.events.map(\.sentence) == ["starts", "ends"])
    }

    @Test("the other groups of an expression, and the line, are shown with the event")
    func fields() throws {
        let reader = RunReader(expression: #"(?<date>\d\d:\d\d) (?<event>.*)\n(?<host>\w+) (?<clock>.*)"#)
        let (run, remarks) = try read("a head\n[x] 10:00 starts\na {\"a\":1}\nan end\n", reader)
        #expect(run.events.first?.details.first?.lines == ["log, line 3", "date: 10:00"])
        #expect(remarks.map { $0.prefix(11) } == ["log, line 1", "log, line 4"])
    }

    private static func executions(_ first: String, _ second: String) -> String {
        "\(first)\nsooner\na {\"a\":1}\n\(second)\nlater\na {\"a\":1}\n"
    }
    private static let head = #"(?<event>.*)\n(?<host>\S*) (?<clock>{.*})"# + "\n"

    private static let severalExecutions: [(String, String)] = [
        (executions("=== one ===", "=== two ==="), "two"),
        (head + "^# (?<trace>.*)$\n" + executions("# one", "# two"), "two"),
        ("\n# (?<trace>.*)\n" + executions("# one", "# two"), "2"),
        (head + "-+\n" + executions("", "-----"), "2"),
        (head + executions("=== one ===", "=== two ==="), "two"),
    ]

    @Test(
        "of several executions the first is shown, or that which is asked for", arguments: severalExecutions)
    func several(text: String, second: String) throws {
        let (run, remarks) = try read(text)
        #expect(run.events.map(\.sentence) == ["sooner"])
        #expect(remarks.count == 1 && remarks[0].hasPrefix("this is execution 1 of 2"))
        #expect(try read(text, RunReader(execution: second)).run.events.map(\.sentence) == ["later"])
        #expect(throws: RunFault.self) { try read(text, RunReader(execution: "3")) }
    }

    @Test("processes that name executions by their own clocks are put together by the order of these")
    func executionsOfFiles() throws {
        let a = "=== 10:00 ===\na {\"a\":1}\nidles\n=== 10:05 ===\na {\"a\":1}\ncalls\n"
        let b = "=== 10:01 ===\nb {\"b\":1}\nidles\n=== 10:06 ===\nb {\"a\":1, \"b\":1}\nhears\n"
        let run = try RunReader(execution: "2").read([("a", a), ("b", b)]).run
        #expect(run.events.map(\.sentence) == ["calls", "hears"] && run.messages.count == 1)
    }

    @Test(
        "what is not drawn is said, with its line",
        arguments: [
            (
                "a {\"a\":1}\nfails\n  at Main.java\n",
                #"log, line 3: passed over, as it is of no event: "at Main.java""#
            ),
            ("a {\"a\":1}\ne\na {\"a\"", #"log, line 3: passed over, as it is of no event: "a {"a"""#),
            (
                "a {\"a\":1}\ne\na {\"a\":4}\ne\n",
                "log, line 3: events 2 to 3 of a are known here, and in no log"
            ),
            ("a {\"a\":1, \"b\":1}\ne\n", "log, line 1: event 1 of b is known here, and in no log"),
        ])
    func remarks(text: String, remark: String) throws {
        let (run, remarks) = try read(text)
        #expect(remarks == [remark] && run.summary.last == remark)
    }

    private static let mistakes: [(String, String)] = [
        (
            "\nhello\nworld\n",
            #"line 2: from "hello" on, no line has a process with its vector timestamp"#
        ),
        ("a {\"a\":1}\ne\na {\"a\":x}\ne\n", #"line 3: {"a":x} is no vector timestamp"#),
        ("a {\"a\":1\ne\na {\"a\":2}\ne\n", #"line 1: {"a":1 is no vector timestamp"#),
        ("e\na {\"a\":1}\ne\nb {\"a\":1}\n", "line 4: b is missing from its own timestamp"),
        (
            "a {\"a\":1} e\na {\"a\":2,} e\na {\"a\":-3} e\n",
            #"line 3: "a {"a":-3} e" has no vector timestamp"#
        ),
        ("a {\"a\":0}\ne\n", "line 1: a counts its events from 1, not 0"),
        ("a {\"a\":1}\ne\na {\"a\":1}\ne\n", "line 3: a counts to 1 again, as in line 1"),
        (
            "b {\"b\":1}\ne\na {\"a\":1,\"b\":1}\ne\na {\"a\":2}\ne\n",
            "line 5: this timestamp has 0 for b, and that of line 3, which happened before it, has 1"
        ),
        (
            "c {\"c\":1}\ne\nb {\"b\":1,\"c\":1}\ne\na {\"a\":1,\"b\":1}\ne\n",
            "line 5: this timestamp has 0 for c, and that of line 3"
        ),
        (
            "a {\"a\":1,\"b\":1}\ne\nb {\"a\":1,\"b\":1}\ne\n",
            "line 1: by their timestamps this event and that of line 3"
        ),
        ("(?<host>\\S*) (?<clock>.*\n\n", "line 1: this is no regular expression"),
        ("(?<host>\\S*) (?<clock>.*)\n\n", "line 1: the expression has no group (?<event>…)"),
        (head + "\nstarts\nnothing\n", #"line 3: from "starts" on, the expression finds no event"#),
        (head + "\nstarts\na {a}\n", #"line 4: "{a}" is no vector timestamp"#),
    ]

    @Test("a mistake is refused with its line and the reason", arguments: mistakes)
    func refused(text: String, reason: String) {
        #expect { try read(text) } throws: { "\($0)".hasPrefix("log, \(reason)") }
    }
}
