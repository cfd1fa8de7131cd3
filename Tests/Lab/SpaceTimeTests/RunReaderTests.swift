import SpaceTime
import Testing

@Suite("Reading runs") struct RunReaderTests {
    /// A line of a journal.
    private static func line(
        _ name: String, _ at: Int, _ event: String, _ more: String = "", run: String = "bank"
    ) -> String {
        #"{"run":"\#(run)","name":"\#(name)","process":"p-\#(name)","at":\#(at),"event":"\#(event)"\#(more)}"#
            + "\n"
    }

    /// Anna's clock is far ahead, and the snapshot is recorded between her two messages.
    private static let anna =
        line("anna", 9000, "sends 1", #","sent":"a1","to":["p-bob"],"label":"1""#)
        + line("anna", 9001, "records", #","cut":"s","kind":"milestone""#)
        + line("anna", 9002, "sends 2", #","sent":"a2","to":["p-bob","p-carol"],"label":"2""#)
    private static func bob(recordsAfter count: Int) -> String {
        var lines = [
            line("bob", 1, "receives 1", #","received":"a1""#),
            line("bob", 2, "receives 2", #","received":"a2""#),
        ]
        lines.insert(line("bob", 2, "records", #","cut":"s""#), at: count)
        return lines.joined() + line("bob", 3, "has it all", #","completed":"s""#)
    }

    private func read(_ texts: String...) throws -> SpaceTimeRun {
        try SpaceTimeRun(reading: texts.enumerated().map { ("\($0 + 1).events", $1) })
    }

    @Test("journals become one run in which nothing is received before it was sent, whatever the clocks say")
    func merging() throws {
        let run = try read(Self.bob(recordsAfter: 0), Self.anna)
        #expect(run.processes == ["bob", "anna"] && run.title == "bank")
        #expect(
            run.events.map(\.sentence) == [
                "records", "sends 1", "receives 1", "records", "sends 2", "receives 2", "has it all",
            ])
        // Carol has no journal, and what was sent to her is not drawn.
        #expect(run.messages.map(\.label) == ["1", "2"] && run.messages.allSatisfy { $0.receivedBy != nil })
        #expect(run.events.last?.clock == [4, 3])
    }

    @Test("a cut is consistent or not, by what really crossed it", arguments: [0, 1, 2])
    func cuts(count: Int) throws {
        let run = try read(Self.anna, Self.bob(recordsAfter: count))
        #expect(run.cuts.map(\.isConsistent) == [count < 2] && run.isKept == (count < 2))
        #expect(run.cuts.first?.underWay.count == (count == 0 ? 1 : 0))
    }

    @Test("what was sent before something that has arrived, and never arrives, is not on its way for ever")
    func lost() throws {
        let run = try read(
            Self.anna,
            Self.line("bob", 2, "receives 2", #","received":"a2""#)
                + Self.line("bob", 3, "records", #","cut":"s""#)
                + Self.line("bob", 4, "has it all", #","completed":"s""#))
        #expect(run.cuts.first?.underWay == [])
    }

    @Test("lines may end as they do on other systems")
    func lineEnds() throws {
        let texts = [Self.anna, Self.bob(recordsAfter: 1)]
        let others = texts.map { $0.split(separator: "\n").joined(separator: "\r\n") + "\r\n" }
        #expect(try read(others[0], others[1]) == read(texts[0], texts[1]))
    }

    @Test("half a line of a killed process is passed over, and told of")
    func killed() throws {
        let run = try read(Self.anna, Self.bob(recordsAfter: 1) + #"{"run":"bank","na"#)
        #expect(
            run.events.count == 7 && run.summary.contains("2.events, line 5: passed over, as it breaks off"))
    }

    @Test("what one process has written into two files is put in order")
    func rotated() throws {
        let run = try read(Self.line("anna", 20, "later"), Self.line("anna", 10, "sooner"))
        #expect(run.processes == ["anna"] && run.events.map(\.sentence) == ["sooner", "later"])
    }

    @Test(
        "files that do not belong together, or are none of these, are refused with the reason",
        arguments: [
            (
                [anna, line("bob", 1, "e", run: "auction")],
                #"2.events, line 1: this is of the run "auction", and 1.events, line 1 of "bank""#
            ),
            (
                [anna, anna, line("bob", 1, "e")],
                "2.events, line 1: the message a1 is sent to bob again, as in 1.events, line 1"
            ),
            ([anna, "x {\"x\":1}\ne\n"], "journals and logs for ShiViz do not go together"),
            (["{}"], #"1.events, line 1: "name" is missing: whose event is it?"#),
            ([""], "1.events holds no event"),
            ([#"{"events":[{}]}"#], "1.events is no run as the laboratory writes it"),
            (
                [
                    #"{"events":[{"process":0,"kind":"step","clock":[1,0]}],"processes":["a","b"],"#
                        + #""cuts":[{"events":[1,3]}]}"#
                ], "1.events is no run as the laboratory writes it"
            ),
            (
                [
                    line("a", 1, "e", #","received":"m""#) + line("a", 2, "e", #","sent":"n","to":["p-b"]"#),
                    line("b", 1, "e", #","received":"n""#) + line("b", 2, "e", #","sent":"m","to":["p-a"]"#),
                ],
                "a (1.events, line 1), b (2.events, line 1): each receives there what is sent only later; "
                    + "these are not of one run"
            ),
        ])
    func refused(texts: [String], reason: String) {
        #expect {
            try SpaceTimeRun(reading: texts.enumerated().map { ("\($0 + 1).events", $1) })
        } throws: {
            "\($0)" == reason
        }
    }

    /// p1 sends to p2, which sends to p3.
    private static var relay: SpaceTimeRun {
        var recorder = SpaceTimeRecorder(title: "a \"run\"", processes: ["p1", "p2", "p3"])
        let first = recorder.note(
            0, .step, "p1 sends", sending: [.init(to: 1, .application, "m")], state: "s")
        let second = recorder.note(
            1, .milestone, "p2 passes on", receiving: first[0], sending: [.init(to: 2, .marker, "n")],
            details: [SpaceTimeRun.Detail("held back", ["a", "b"])], outlook: .open)
        recorder.note(2, .crash, "p3 receives and crashes", receiving: second[0])
        recorder.note(0, .step, "p1 sends into the void", sending: [.init(to: 2, .control, "lost")])
        recorder.cut("good", [1, 0, 1], note: "before all that follows")
        recorder.say("it is over")
        var run = recorder.run
        (run.command, run.isKept) = ("synod lab run …", true)
        return run
    }

    @Test("the laboratory's JSON is read as it was written")
    func json() throws { #expect(try read(Self.relay.json) == Self.relay) }

    @Test("a log for ShiViz gives the same order of events and the same past of each")
    func shiViz() throws {
        let run = try read(Self.relay.shiViz)
        #expect(run.events.map(\.sentence) == Self.relay.events.map(\.sentence))
        #expect(run.events.map(\.clock) == Self.relay.events.map(\.clock))
        #expect(run.messages.map { [$0.from, $0.to] } == [[0, 1], [1, 2]])
    }

    @Test("logs of ShiVector, one for each process, with the event before its timestamp or behind it")
    func goVector() throws {
        let server = ["server {\"server\":1}", "begins", "server {\"client\":2, \"server\":2}", "hears"]
        let client = ["client {\"client\":1}", "begins", "client {\"client\":2}", "calls"]
        func log(_ lines: [String], _ isStampFirst: Bool) -> String {
            let order = isStampFirst ? lines.indices.map { $0 } : lines.indices.map { $0 ^ 1 }
            return order.map { lines[$0] + "\n" }.joined()
        }
        for isStampFirst in [true, false] {
            let run = try read(log(server, isStampFirst), log(client, isStampFirst))
            #expect(run.events.last?.sentence == "hears" && run.events.last?.clock == [2, 2])
            #expect(run.messages.count == 1)
        }
    }
}
