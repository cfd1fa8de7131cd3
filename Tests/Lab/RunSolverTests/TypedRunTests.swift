import Foundation
import Simulation
import SpaceTime
import Testing

@testable import RunSolver

@Suite struct TypedRunTests {
    @Test(
        "case, spaces, punctuation and line ends do not change the answers",
        arguments: [
            "\u{FEFF}P1 :SEND  m1\tTO p2 ;Local\r\n\r\nP2:Recv M1 # late\r\n",
            "P2: receive m1\rP1: send(m1) -> P2, local",
            "1. P1 sends message m1 to P2.\n2. P2 receives m1 from P1.\n3. P1: local event",
            "P1：\n - send\u{A0}“m1”→P2\n - local\nP2:\n  receive from P1 // m1",
            "P1: send m1, then local\nP2: receive m1;",
        ])
    func spellings(text: String) throws {
        let answers = try Solution(text).text.replacing(#/(\(line\s)\d/#) { "\($0.1)1" }
        #expect(try answers == Solution("P1: send m1 to P2; local\nP2: receive m1").text)
    }

    private static let mistakes: [(String, Int, String)] = [
        ("A: send m to B\r\n\r\nB: recieve m", 3, "did you mean receive?"),
        ("A: send m1 to B\nB: receive m2", 2, "no process sends m2"),
        ("A: send m to B\nC: receive m", 2, "no m is sent to C"),
        ("A: send m to B, locl", 1, "no process locl"),
        (
            "A: receive y; send x to B\nB: receive x; send y to A", 1,
            "B sends y only after B receives x (line 2)"
        ),
        ("A: crash\nA: local", 2, "has crashed in line 1"),
        ("A: local a\nB: local A", 2, "already an event"),
        ("A: local a\ncut: b", 2, "no event b"),
        ("A: local\nquorum: 2", 2, "no meaning"),
        ("A: local\nshow: isis", 2, "does not apply"),
        ("proceses: A, B", 1, "did you mean processes?"),
        ("A: local \u{1B}[2J", 1, "not text"),
        ("A: snapshot; send m to B; receive marker\nB: receive m; receive marker", 2, "needs FIFO channels"),
        ("A: snapshot; send m to B\nB: receive m; receive marker", 1, "needs FIFO channels"),
        ("A: send m to B at 5\nB: receive m at 4", 2, "impossible"),
        ("A: multicast m to B\nB: receive m\nC: receive agreed m", 3, "not multicast to C"),
        ("acceptors: A\nA -> P: response", 2, "has sent a request"),
        ("A: local\ndrop: m", 2, "no such message"),
        ("A: local\nwithout: majority", 2, "does not apply"),
        ("A: local\nexplore: values", 2, "of a Paxos run"),
        ("acceptors: A\nP: prepare 2\nQ: prepare 1\nA: promise 1", 4, "A replies nack(1)"),
        ("A: local\nB: receive marker from A", 2, "sends no marker"),
        ("A: balance 9; send $1.50 to B", 1, "whole number"),
        ("A: balance 9000; send $1,000 to B", 1, "without separators"),
        ("A: multicast m; receive agreed m\nB: local", 1, "B never receives m"),
        ("acceptors: A B C\nP: prepare 1 to A\nP: accept 1 x", 3, "needs 2 promises"),
        ("acceptors: A B C\nP: prepare 1; accept 1 x\nQ: prepare 2; accept 2 y", 3, "must propose x"),
        ("acceptors: A B C\nP: prepare 1\nQ: prepare 1", 3, "already in use"),
        ("acceptors: A B C\nA: accepted 1 x\nB: accepted 1 x\nC: accepted 2 y", 4, "impossible"),
        ("acceptors: A B C D\nquorum: 2\nP: prepare 1", 2, "intersect"),
        ("A:" + String(repeating: "local;", count: 201), 1, "at most 200 events"),
        ((1...13).map { "P\($0): local\n" }.joined(), 13, "at most 12 processes"),
    ]

    @Test("a mistake or an impossible run is reported with its line", arguments: mistakes)
    func mistake(text: String, line: Int, reason: String) throws {
        let error = try #require(throws: RunError.self) { try Solution(text) }
        #expect(error.line == line && error.reason.contains(reason), "\(error)")
    }

    private static let explanations: [(String, String)] = [
        (
            "A: send x to C; send y to B\nB: receive y; send z to C\nC: receive z, x",
            "A sends x before it sends y, and B delivers y before it sends z, but C delivers z before x"
        ),
        (
            "A: send x to C; send y to B\nB: receive y; send z to C; send w to C\nC: receive w, z, x",
            "Causal order: no B sends z before it sends w, but"
        ),
        ("A: multicast m\nB: deliver m, m", "B delivers m twice"),
        ("A: multicast m; buffer m\nB: local", "Validity fails"),
        ("A: view V {A, B}; view W {A}\nB: view V; view X {B}", "Virtually synchronous: no After view V"),
        ("A: multicast m; view W {A, B}; multicast n\nB: view W; deliver n", "Virtually synchronous: yes"),
        ("A: multicast m; view W {A, B}\nB: deliver m; view W\nC: local", "Virtually synchronous: yes"),
        ("A: multicast m; view W {A, B}\nB: local; view W; deliver m", "but B delivers it in view W"),
        ("A: snapshot; receive m\nB: send m to A; crash", "Channel B→A: incomplete"),
        ("A: snapshot; receive m\nB: send m to A", "Channel B→A: empty or m"),
        (
            "A: multicast x; multicast y\nB: receive order y; receive y; receive order x; receive x",
            "B buffers y until: x arrives"
        ),
        (
            "A: multicast x; receive proposal x from B; multicast y\nB: priority 7; receive x, y",
            "A proposes for y: 9"
        ),
        (
            "acceptors: A\nP: send prepare(n=9.2); accept(n=9.2, v=x)\nQ: prepare 10.1\nA: receive accept 9.2",
            "A replies to accept 9.2: nack"
        ),
    ]

    @Test("answers have their reasons and the shortest counterexample", arguments: explanations)
    func explanation(text: String, part: String) throws {
        #expect(
            try Solution(text).text.split(whereSeparator: \.isWhitespace).joined(separator: " ").contains(
                part))
    }

    @Test("a half-typed or garbled run is solved and drawn, or rejected with a line that exists")
    func garbled() throws {
        var random = SeededRandom(seed: 1)
        let sources = [
            ExampleRuns.all.map(\.text), Self.explanations.map(\.0), CourseQuestionTests.notations.map(\.0),
            CourseQuestionTests.questions.map(\.0).filter { !$0.contains("without") },
        ]
        let texts = sources.joined().map {
            $0.replacing("\n", with: " \n ").components(separatedBy: " ")
        }
        for _ in 0..<(getenv("SYNOD_LONG_TESTS") == nil ? 200 : 6_000) {
            var words = random.element(texts)
            words[random.index(words.count)] = random.element(
                random.coin() ? words : random.element(texts) + ["", ":", "(", "="])
            let whole = words.joined(separator: " ")
            let text = random.index(4) > 0 ? whole : String(whole.prefix(random.index(whole.count)))
            do {
                #expect(try Solution(text).sections[0].diagram().figure.hasSuffix("</svg>\n"))
            } catch let error as RunError {
                #expect(error.line ?? 1 <= text.count { $0 == "\n" } + 1)
            }
        }
    }

    @Test(
        "a seed gives one sheet, which hides its answers and can itself be solved", arguments: Topic.allCases)
    func exercises(topic: Topic) throws {
        let sheets = try (1...4).map { try Exercise(topic, seed: $0) }
        #expect(Set(sheets.map(\.run)).count == 4)
        #expect(try Exercise(topic, seed: 1).run == sheets[0].run)
        for sheet in sheets {
            #expect(Exercise.isInstructive(sheet.section) && sheet.questions.count >= 3)
            #expect(
                try Solution(sheet.text(showsAnswers: false)).sections[0].answers.map(\.value)
                    == sheet.section.answers.map(\.value))
            let blank = sheet.section.diagram(showsAnswers: false)
            let texts = (blank.messages.map(\.label) + blank.notes.marks.map(\.text) + blank.summary).joined()
            #expect(
                !["[", "#", "{", ":", "✗", "buffered", "records", "nack", "chosen"].contains {
                    texts.contains($0)
                })
            #expect(
                blank.cuts.allSatisfy { $0.isConsistent }
                    && blank.events.allSatisfy { [.step, .crash].contains($0.kind) })
        }
    }
}
