import SpaceTime
import Testing

@Suite("Journals that people write") struct JournalByHandTests {
    private static let sends = #"{"name":"a","event":"sends","sent":"m","to":["b"]}"#
    private static let receives = #"{"name":"b","event":"receives","received":"m"}"#

    private func read(_ lines: [String]) throws -> (run: SpaceTimeRun, remarks: [String]) {
        try RunReader().read([("j", lines.joined(separator: "\n") + "\n")])
    }

    @Test(
        "a message is drawn however it is plainly meant",
        arguments: [
            [sends, receives], [receives, sends],
            ["# a comment\r", sends + " \r", "\r", "  " + receives + ",\r"],
            [#"{"name":"a","event":"sends","sent":"m","to":"b","at":1.5e15,"label":null}"#, receives],
            [sends, #"{"name":"b","process":"p2","event":"receives","received":["m"]}"#],
            [
                #"{"name":1,"event":"sends","sent":7,"to":[2]}"#,
                #"{"name":2,"event":"receives","received":7}"#,
            ],
        ])
    func drawn(lines: [String]) throws {
        let (run, remarks) = try read(lines)
        #expect(run.events.map(\.sentence) == ["sends", "receives"] && remarks.isEmpty)
        #expect(run.messages.map(\.receivedBy) == [1])
    }

    @Test(
        "what cannot be meant is refused with its line",
        arguments: [
            (
                #"{"name":"b","event":"e","recieved":"m"}"#,
                #"there is no member "recieved"; did you mean "received"?"#
            ),
            (#"{"name":"b","event":"e","sent":"n"}"#, #""to" is missing beside "sent""#),
            (#"{"name":"b","event":"e","to":["a"]}"#, #""sent" is missing beside "to""#),
            (#"{"name":"b","event":"e","sent":["n","o"],"to":["a"]}"#, #""sent" is a string, not [n o]"#),
            (#"{"name":"b","event":"e","received":"m","received":"n"}"#, #""received" stands twice"#),
            (#"{"name":"b","event":"e","at":"noon"}"#, #""at" is a number of microseconds, not "noon""#),
            (#"{"name":"b","event":"e","kind":"send"}"#, #""kind" is step, milestone, crash or violation"#),
            (#"{"name":"b"}"#, #""event" is missing"#),
            (#"{"name":"b","event":"e""#, "a } is missing at the end"),
            (#"{"name":"b","event":"e}"#, "a string is not closed"),
            (
                #"{"run":"r","name":"b","event":"e"}{"run":"r","name":"b","event":"f"}"#,
                "more stands behind its }"
            ),
            ("b receives m", "it does not begin with {"),
            (#"{"name":"b","process":"a","event":"e"}"#, "the process a is b here, and a in line 1"),
            (sends, "the message m is sent to b again, as in line 1"),
        ])
    func refused(line: String, reason: String) {
        #expect { try read([Self.sends, line, Self.receives]) } throws: {
            "\($0)".hasPrefix("j, line 2: \(reason)")
        }
    }

    @Test(
        "what is not drawn as it is written is said, with its line",
        arguments: [
            (
                #"{"name":"bob","event":"e","sent":"n","to":["bobb"]}"#,
                "bobb has no journal, so the message to it is not drawn; did you mean bob?"
            ),
            (
                #"{"name":"b","event":"e","received":"n"}"#,
                "b receives n, which no journal sends, so it is not drawn"
            ),
            (
                #"{"name":"c","event":"e","received":"m"}"#,
                #"c receives m, and is not in the "to" of line 1; it is drawn all the same"#
            ),
            (#"{"name":"b","event":"e","recv":"m"}"#, #"the member "recv" means nothing here"#),
            (
                #"{"name":"b","event":"e","cut":"s"}"#,
                #"no event has "completed": "s", so its cut is not drawn"#
            ),
            (
                #"{"name":"b","event":"e","completed":"s"}"#,
                #"a snapshot is completed, and no event has "cut": "s""#
            ),
        ])
    func remarked(line: String, remark: String) throws {
        let (run, remarks) = try read([Self.sends, line, Self.receives])
        #expect(remarks == ["j, line 2: \(remark)"])
        #expect(run.messages.count == (remark.hasSuffix("all the same") ? 2 : 1))
    }

    @Test("many remarks of a kind are counted")
    func many() throws {
        let remarks = try read((1...50).map { #"{"name":"b","event":"e","received":"m\#($0)"}"# }).remarks
        #expect(remarks.count == 4 && remarks.last == "and 47 more like these")
    }

    @Test("wherever a line breaks off before a restart or at a full disk, the events around it are read")
    func brokenOff() throws {
        func line(_ process: String) -> String {
            #"{"run":"r","name":"a","process":"\#(process)","at":1,"event":"a\u003cb"}"#
        }
        for length in 1..<line("p1").count {
            let half = String(line("p1").prefix(length))
            for lines in [
                [line("p1"), half, line("p2")], [half, line("p2"), line("p2")],
                [line("p1"), half + line("p1")],
            ] {
                let (run, remarks) = try read(lines)
                #expect(run.events.count == 2 && remarks.count == 1, "\(lines)")
            }
        }
    }
}
