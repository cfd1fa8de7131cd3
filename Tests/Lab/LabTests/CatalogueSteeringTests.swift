import Exploration
import ModelChecking
import SpaceTime
import Testing

@testable import Lab

@Suite struct CatalogueSteeringTests {
    /// Takes the first choice that begins like this.
    private func choose(_ words: [String], in model: inout SteeredModel) throws {
        for beginning in words {
            let choice = try #require(
                model.run.choices.first { $0.sentence.hasPrefix(beginning) },
                "nobody may do \(beginning): \(model.run.choices.map(\.sentence))")
            model = try SteeredModel(model.subject, from: model.run, steps: "\(choice.number)")
        }
    }

    /// What can come about from here, by name.
    private func prospects(of model: SteeredModel, ofPromises: Bool = false) -> [String: Outlook] {
        let all = model.prospects(ofPromises: ofPromises, states: 200_000) { false }
        return Dictionary(all.map { ($0.name, $0.outlook) }, uniquingKeysWith: { first, _ in first })
    }

    @Test("a causal multicast shows its whole vector, also the entries that its stamp leaves out")
    func vectors() throws {
        var model = try SteeredModel("causal-order", ["multicasts": "1,2,0"], steps: "")
        try choose(["p1 multicasts", "p2 receives", "p2 multicasts", "p2 multicasts"], in: &model)
        #expect(
            Set(model.diagram.messages.map(\.label)) == [
                "multicast 1 [1,0,0]", "multicast 1 [1,1,0]", "multicast 2 [1,2,0]",
            ])
    }

    @Test("who steers keeps two proposers undecided, then lets one of them decide")
    func paxos() throws {
        var model = try SteeredModel("paxos", ["ballots": "2,1"], steps: "")
        let follows = "what a1 has"
        let second = "what a2 has"
        // The first has a quorum of promises, but the second comes between.
        try choose(
            [
                "p1 begins", "a1 receives prepare(1.p1)", follows, "a2 receives prepare(1.p1)", second,
                "p2 begins", "a1 receives prepare(1.p2)", follows, "a2 receives prepare(1.p2)", second,
                "p1 proposes",
            ], in: &model)
        let open = prospects(of: model)
        for name in ["v1 is chosen", "v2 is chosen"] {
            guard case .comesAbout(let steps)? = open[name] else {
                Issue.record("\(name) cannot come about")
                return
            }
            #expect(!steps.isEmpty)
        }
        try choose(
            ["p2 proposes", "a1 receives accept(1.p2", follows, "a2 receives accept(1.p2", second], in: &model
        )
        let decided = prospects(of: model)
        #expect(decided["v2 is chosen"] == .comesAbout([]))
        #expect(decided["v1 is chosen"] == .cannotComeAbout)
        #expect(model.run.steps.last?.reached == ["v2 is chosen"])
    }

    @Test("what the checker says leads to a broken promise does")
    func brokenAgreement() throws {
        let parameters = ["acceptors": "4", "quorum-size": "2"]
        let model = try SteeredModel("paxos", parameters, steps: "")
        guard case .comesAbout(let steps)? = prospects(of: model, ofPromises: true)["agreement"] else {
            Issue.record("agreement holds")
            return
        }
        let broken = try SteeredModel("paxos", parameters, steps: SteeredModel.words(steps))
        #expect(broken.run.steps.last?.broken == ["agreement"])
        #expect(broken.diagram.isKept == false && broken.diagram.notes.verdict == "agreement: broken")
        #expect(broken.diagram.events.last?.kind == .violation)
    }

    @Test("a message in the diagram leads from the step that sent it to the one that took it")
    func messages() throws {
        var model = try SteeredModel("chandy-lamport", ["tokens": "1,0"], steps: "")
        try choose(["p1 sends a token", "p1 starts the snapshot", "p2 receives a token"], in: &model)
        let run = model.diagram
        let sent = run.messages.map { "\($0.label) \($0.sentBy) \($0.receivedBy ?? -1)" }
        #expect(sent == ["a token 2 4", "the marker 3 -1"])
        #expect(run.events[4].received == [0] && run.messages[1].kind == .marker)
        #expect(run.command == "synod lab steer chandy-lamport --tokens 1,0 --steps \(model.steps)")
    }

    @Test("a quorum of promises is taken in one step, and a message that comes twice is drawn twice")
    func severalAtOnce() throws {
        var model = try SteeredModel("paxos", ["ballots": "1,0"], steps: "")
        try choose(
            [
                "p1 begins", "a1 receives prepare", "what a1 has", "a2 receives prepare", "what a2 has",
                "p1 proposes", "a3 receives accept", "what a3 has",
            ], in: &model)
        let run = model.diagram
        let proposal = try #require(run.events.first { $0.sentence.hasPrefix("p1 proposes") })
        #expect(proposal.received.count == 2)
        #expect(proposal.received.allSatisfy { run.messages[$0].to == 0 })
    }

    @Test("an acceptor refuses a lower ballot, and the outcomes stay as they were")
    func nack() throws {
        var model = try SteeredModel("paxos", ["acceptors": "1"], steps: "")
        try choose(["p1 begins", "p2 begins", "a1 receives prepare(1.p2", "what a1"], in: &model)
        let before = prospects(of: model)
        try choose(
            ["a1 receives prepare(1.p1) from p1 and refuses it, because it has promised 1.p2"], in: &model)
        #expect(model.diagram.messages.last?.label == "nack(1.p1)" && prospects(of: model) == before)
    }

    @Test(
        "a steered multicast shows its timestamp and that it is buffered",
        arguments: ["causal", "views-causal"])
    func buffering(kind: String) throws {
        var model = try SteeredModel("multicast", ["kind": kind, "multicasts": "1,1,0"], steps: "")
        let data = kind == "causal" ? "data" : "v1 data"
        try choose(
            [
                "p1 multicasts", "p2 receives \(data)", "p2 multicasts",
                "p3 receives \(data)(p2.1) [1,1,0] from p2; it buffers p2.1",
            ], in: &model)
        #expect(model.diagram.notes.marks.map(\.text) == ["[1,0,0]", "[1,0,0]", "[1,1,0]", "buffered"])
    }

    @Test("a steered snapshot has its cut", arguments: ["chandy-lamport", "lai-yang"])
    func cut(name: String) throws {
        var model = try SteeredModel(name, ["tokens": "1,1"], steps: "")
        let first = name == "lai-yang" ? "a red token" : "the marker"
        try choose(["p2 sends a token", "p1 starts", "p1 sends a token", "p2 receives \(first)"], in: &model)
        let cut = try #require(model.diagram.cuts.first)
        #expect(cut.isConsistent && cut.underWay == [0])
    }

    @Test("what does not exist is refused with a sentence")
    func refusals() {
        for (name, parameters, steps) in [
            ("paxo", [:], ""), ("paxos", ["ballot": "1"], ""), ("paxos", ["ballots": "x"], ""),
            ("paxos", [:], "7"), ("paxos", [:], "0.x"), ("paxos", ["forgetful": "no"], ""),
        ] as [(String, [String: String], String)] {
            #expect(throws: (any Error).self, "\(name) \(parameters) \(steps)") {
                try SteeredModel(name, parameters, steps: steps)
            }
        }
    }
}
