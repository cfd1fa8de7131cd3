import Testing

@testable import SpaceTime

@Suite("Drawing") struct DrawingTests {
    private func channels(_ colour: String) -> [Double] {
        let number = Int(colour.dropFirst(), radix: 16) ?? 0
        return [16, 8, 0].map { Double(number >> $0 & 255) }
    }

    private func distance(_ a: [Double], _ b: [Double]) -> Double {
        zip(a, b).map { ($0 - $1) * ($0 - $1) }.reduce(0, +).squareRoot()
    }

    /// The colour without its lightness and its strength.
    private func hue(_ colour: String) -> [Double] {
        let parts = channels(colour)
        let (least, most) = (parts.min() ?? 0, parts.max() ?? 0)
        return parts.map { ($0 - least) / (most - least) }
    }

    @Test("no two meanings have nearly the same colour, and each has one hue in light and dark")
    func colours() {
        let neutral = Palette.greys.filter { ["event", "past"].contains($0.name) }
        for (place, one) in Palette.meanings.enumerated() {
            #expect(distance(hue(one.light), hue(one.dark)) < 0.2, "\(one.name)")
            for other in Palette.meanings.dropFirst(place + 1) + neutral {
                #expect(
                    distance(channels(one.light), channels(other.light)) >= 60, "\(one.name), \(other.name)")
                #expect(
                    distance(channels(one.dark), channels(other.dark)) >= 60, "\(one.name), \(other.name)")
            }
        }
    }

    private func run(_ labels: [String], _ kind: SpaceTimeRun.Message.Kind = .control) -> SpaceTimeRun {
        var recorder = SpaceTimeRecorder(title: "t", processes: ["a", "b"])
        recorder.note(0, .step, "a sends", sending: labels.map { .init(to: 1, kind, $0) })
        recorder.mark("<m>")
        recorder.cut("c", [1, 0], note: "")
        return recorder.run
    }

    @Test("a marker that crosses a cut is no state of its channel")
    func markers() {
        #expect(run(["m"], .marker).cuts[0].underWay == [])
        #expect(run(["m"], .application).cuts[0].underWay == [0])
    }

    @Test(
        "messages have the colour of their phase, or else of their first word, as long as there are colours")
    func phases() {
        func styles(_ run: SpaceTimeRun) -> [String] {
            let lines = MessageLines(run)
            return lines.places.map { lines.lines[$0].style }
        }
        var run = run(["accepted(1)", "a prepare", "accept(1)", "x", "y", "v1 prepare(2)"])
        #expect(styles(run) == ["phase1", "phase2", "phase3", "phase4", "", "phase2"])
        run.notes.phases = [.init("one", ["prepare", "promise"]), .init("two", ["accept", "accepted"])]
        #expect(styles(run) == ["phase2 answer", "phase1", "phase2", "", "", "phase1"])
    }

    @Test("notes stay text in page and picture, and come back from JSON")
    func notes() throws {
        var run = run(["m"])
        run.isKept = false
        run.notes.verdict = "<v>"
        run.notes.concepts = [.init("\"><p1>", "<q>")]
        run.notes.phases = [.init("<n>", ["m"])]
        run.notes.hasOwnTimestamps = true
        for text in [run.svg, run.page, run.page(adding: nil, isInLab: true)] {
            #expect(!["<m>", "<v>", "<p1>", "<q>", "<n>"].contains { text.contains($0) })
        }
        #expect(
            run.svg.contains("&lt;m&gt;") && run.svg.contains(">1. a sends</text>")
                && !run.svg.contains("var("))
        #expect(try SpaceTimeRun(reading: [("run.json", run.json)]) == run)
    }
}
