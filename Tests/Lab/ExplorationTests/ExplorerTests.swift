import Automata
import ModelChecking
import SpaceTime
import Testing

@testable import Exploration

/// Counts from 0 or from 10, by one or by two, and from 14 goes back to 12. It says nothing for the reader.
private struct Counter: Model {
    var properties: [Property<Int>]
    var initial = [0, 10]
    var isEndless = false

    func initialStates() -> [Int] { initial }
    func addActions(in state: Int, to actions: inout [String]) {
        actions += state == 14 && !isEndless ? ["back"] : state == 4 && !isEndless ? [] : ["<one>", "two"]
    }
    func successor(of state: Int, by action: String) -> Int? {
        let next = state + (action == "back" ? -2 : action == "two" ? 2 : 1)
        return isEndless || next % 10 <= 4 ? next : nil
    }
    func fingerprint(of state: Int) -> Fingerprint { Fingerprint(of: UInt64(state)) }
    var fairness: [Fairness<String>] { [.progress] }
}

/// Greets its contacts when it is asked to.
private struct Greeter: Participant, Hashable {
    struct Hello: WireForm, Hashable, CustomStringConvertible {
        init() {}
        init(from reader: inout ByteFormReader) {}
        func append(to form: inout ByteForm) {}
        var description: String { "hello" }
    }
    typealias Message = Hello
    typealias Timer = Never
    typealias Request = Int
    typealias Report = Never
    typealias Input = ParticipantInput<Hello, Never, Int>
    typealias Output = ParticipantOutput<Hello, Never, Never, Never>
    static let protocolVersion: UInt64 = 1

    let place: Place
    var hasGreeted = false
    var heard = 0

    mutating func step(_ input: Input, at now: Instant, into outputs: inout [Output]) {
        if case .received = input { heard += 1 }
        guard case .requested = input else { return }
        hasGreeted = true
        outputs += place.contacts.map { .send(Hello(), to: $0) }
    }
}

@Suite struct ExplorerTests {
    private func said(_ explorer: Explorer, _ arguments: String...) throws -> (code: Int32, lines: [String]) {
        var lines: [String] = []
        return (try explorer.run(arguments) { lines.append($0) }, lines)
    }

    @Test("each property has its own finding, from every initial state and of infinite runs")
    func findings() throws {
        let explorer = Explorer(
            Counter(properties: [
                .always("below 15") { $0 < 15 }, .always("not 13") { $0 != 13 }, .always("not 2") { $0 != 2 },
                .sometimes("is 14") { $0 == 14 }, .sometimes("is 7") { $0 == 7 },
                .eventually("ends with 4") { $0 % 10 == 4 },
                .eventuallyAlways("stays at its end") { $0 % 10 == 4 },
                .eventually("passes 9") { $0 > 9 },
            ]))
        let check = explorer.check { false }
        #expect(check.findings.map(\.holds) == [true, false, false, true, false, true, false, false])
        #expect(check.extent.hasPrefix("all 10 states"))
        func states(_ place: Int) throws -> [String] {
            let way = try #require(check.findings[place].way)
            return try explorer.diagram(steps: way.steps, start: way.start).events.map(\.state)
        }
        #expect(try states(1).first == "10" && states(1).last == "13" && states(1).count == 3)
        #expect(try states(2) == ["0", "2"] && states(3) == ["10", "12", "14"])
        #expect(check.findings[4].way == nil && check.findings[7].sentence.hasSuffix("may stop for ever"))
        let (lasso, start) = (try states(6), try #require(check.findings[6].way?.cycleStart))
        #expect(start < lasso.count - 1 && lasso[start] == lasso.last)
        let drawn = try explorer.diagram()
        #expect(drawn.notes.verdict == "not 13: broken" && drawn.summary == check.lines)
        #expect(try said(explorer, "check").code == 1)
    }

    @Test("what a search could not settle is not said to hold")
    func bound() throws {
        let properties: [Property<Int>] = [
            .always("small") { $0 < 1_000_000 }, .sometimes("large") { $0 > 1_000_000 },
            .eventually("big") { $0 > 50 },
        ]
        let (code, lines) = try said(
            Explorer(Counter(properties: properties, isEndless: true)), "check", "--states=500")
        #expect(code == 3 && lines.dropLast().allSatisfy { $0.contains("not known") } && lines.count == 4)
    }

    @Test("a model without properties is drawn all the same, and its words stay text")
    func plain() throws {
        let explorer = Explorer(Counter(properties: []), title: "<title>x")
        let run = try explorer.diagram()
        #expect(run.events.last?.state == "4" && run.isKept == nil)
        let site = ExplorerSite(explorer)
        let page = site.answer(PageRequest(target: "/?start=1&steps=0") { false })
        #expect(page.status == 200 && page.body.contains(#""changes":["13"]"#))
        for text in [page.body, run.svg] { #expect(!text.contains("<one>") && !text.contains("<title>x")) }
        for (target, status) in [
            ("/?start=2", 400), ("/?steps=5", 400), ("/?format=pdf", 400), ("/steer/x", 404),
        ] {
            #expect(site.answer(PageRequest(target: target[...]) { false }).status == status, "\(target)")
        }
    }

    @Test("participants have their lines, and their messages lead from one to the other")
    func participants() throws {
        let explorer = Explorer(
            processes: 3, { Greeter(place: $0) }, wishes: { $0.process.hasGreeted ? [] : [0] },
            properties: [.always("p3 hears one at most") { $0.process(at: 2).process.heard < 2 }])
        let run = try explorer.diagram()
        #expect(run.title == "Greeter" && run.processes == ["p1", "p2", "p3"] && run.isKept == false)
        let arrived = run.messages.filter { $0.receivedBy != nil }.map { "\($0.label) \($0.from) \($0.to)" }
        #expect(arrived.sorted() == ["hello 0 2", "hello 1 2"])
    }

    @Test("what cannot be done is said")
    func refusals() {
        let explorer = Explorer(Counter(properties: []))
        for (arguments, words) in [
            (["chek"], "did you mean check?"), (["check", "--out", "run.png"], ".svg"),
            (["steer", "--steps"], "needs a value"),
            (["check", "--out", "/dev/null/run.svg"], "cannot be written"),
            (["--listen", "nowhere"], "HOST:PORT"),
            (["steer", "--start", "2"], "from 0 to 1"),
        ] {
            let error = #expect(throws: ExplorationError.self) { try explorer.run(arguments) { _ in } }
            #expect(error?.description.contains(words) == true, "\(arguments)")
        }
        #expect(throws: ExplorationError.self) {
            try Explorer(Counter(properties: [], initial: [])).diagram()
        }
    }
}
