import Testing

@testable import RunSolver

@Suite("Short forms in a typed run") struct ShortFormTests {
    @Test(
        "a short form means the same as its long form",
        arguments: [
            (
                "p1, p2 and p3: view V={p1,p2,p3}",
                "p1: view V {p1,p2,p3}\np2: view V {p1,p2,p3}\np3: view V {p1,p2,p3}"
            ),
            ("p1, p2:\ndeliver m", "p1: deliver m\np2: deliver m"),
            ("P: local a, b, c, send m to Q", "P: local a; local b; local c; send m to Q"),
            ("P: local a,", "P: local a"),
            ("P: send a, b to Q, R; send c to S", "P: send a to Q, R; send b to Q, R; send c to S"),
            (
                "P: multicast a; multicast b, c and d to Q",
                "P: multicast a; multicast b to Q; multicast c to Q; multicast d to Q"
            ),
            ("A: reboot", "A: crash; restart"),
        ])
    func equivalent(short: String, long: String) throws {
        func events(_ text: String) throws -> [String] {
            try RunText(text).statements.map { "\($0.process) \($0.verb) \($0.words) \($0.to ?? [])" }
        }
        #expect(try events(short) == events(long))
    }

    @Test("a cut can be written as a number of events for each process")
    func countedCut() throws {
        let run = "A: local; send m to B\nB: receive m\nC: local\n"
        #expect(try Solution(run + "cut: (1,1,0)").text == Solution(run + "cut: A.1, B.1").text)
        #expect(throws: RunError.self) { try Solution(run + "cut: (3,1,0)") }
    }
}
