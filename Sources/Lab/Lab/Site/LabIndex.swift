import Models
import SpaceTime
import TextForms

/// The lab's first page: what to try, and every model and scenario with its parameters.
enum LabIndex {
    /// Something to begin with.
    private struct Situation {
        let address: String
        let title: String
        let task: String
    }

    private static let situations = [
        Situation(
            address: "/steer/paxos?ballots=3", title: "Keep Paxos undecided",
            task:
                "Have each proposer begin a higher ballot before the other's is accepted. Then let one go on alone."
        ),
        Situation(
            address: "/steer/paxos?acceptors=4&quorum-size=2", title: "Break agreement",
            task: "Quorums of two among four can miss each other. Have two values chosen."),
        Situation(
            address: "/steer/paxos?forgetful=yes&ballots=1&crashes=1", title: "An acceptor that forgets",
            task: "Turn the faults on. An acceptor that restarts without its promise is enough."),
        Situation(
            address: "/steer/chandy-lamport?tokens=1,1&flaw=naive", title: "Lose money",
            task:
                "Everybody counts when they like. Have the snapshot miss what is on its way, or count it twice."
        ),
        Situation(
            address: "/steer/chandy-lamport?tokens=1,1", title: "Try to lose money with markers",
            task: "The same with Chandy and Lamport's rule. The checker says that you cannot."),
        Situation(
            address: "/steer/ben-or?rounds=2", title: "Toss the coins",
            task: "Ben-Or's processes toss when they cannot agree. See how long you can keep them apart."),
        Situation(
            address: "/run/snapshot-bank?naive=yes&seed=3", title: "A bank that is counted naively",
            task: "The same flaw in a longer run, drawn from a seed."),
        Situation(
            address: "/run/causal-chat?questions=1&seed=5", title: "Read the timestamps of multicasts",
            task: "An answer arrives before its question. See both vectors, and who holds what back."),
        Situation(
            address: "/steer/causal-order?flaw=ignores-causes",
            title: "Deliver an answer before its question",
            task:
                "These receivers look at the sender's own number alone, which is FIFO order. Break causal order."
        ),
        Situation(
            address: "/run/multicast-crash?kind=best-effort", title: "Crash in the midst of a multicast",
            task: "With best effort some have it and others never will. Then try the kind that is reliable."),
        Situation(
            address: "/run/total-auction?crash=yes&seed=4", title: "Lose the sequencer",
            task:
                "Bids in total order. The process that gives them their places crashes, and all find one winner."
        ),
        Situation(
            address: "/run/snapshot-bank?processes=2&steps=6&seed=2", title: "Follow the markers",
            task:
                "Two branches, two markers, and three transfers that are recorded as the state of a channel."),
    ]

    enum Variant {
        case course
        /// The models that are no topic of a course.
        case models
        /// The first page without the parts that need a server.
        case exported
    }

    private static let courseModels: [String] = [
        "chandy-lamport", "lai-yang", "paxos", "ben-or", "causal-order", "multicast", "gossip",
    ]

    static func page(_ variant: Variant) -> String {
        let cards = situations.filter { variant == .course || $0.address.hasPrefix("/run/") }.map {
            situation in
            "<li><a href=\"\(XMLText.escaped(situation.address))\">\(XMLText.escaped(situation.title))</a>"
                + "<p>\(XMLText.escaped(situation.task))</p></li>"
        }
        let models = ModelCatalogue.entries.filter { courseModels.contains($0.name) == (variant == .course) }
            .map { entry in
                form("/steer/\(entry.name)", entry.name, entry.summary, entry.parameters.map(field))
            }
        let scenarios = ScenarioCatalogue.scenarios.map { scenario in
            form("/run/\(scenario.name)", scenario.name, scenario.abstract, scenario.parameters.map(field))
        }
        let concepts = [RunNotes.Concept].all.map {
            "<li><a href=\"/concepts/\($0.page)\">\(XMLText.escaped($0.question))</a></li>"
        }
        let style = """
            #concepts { columns: 280px; margin: 0; padding: 0; list-style: none }
            #concepts a { display: inline-block; padding: 3px 0 }
            #situations { display: grid; grid-template-columns: repeat(auto-fill, minmax(280px, 1fr)); gap: 12px;
              padding: 0; list-style: none }
            #situations li { border: 1px solid var(--line); border-radius: 8px; padding: 12px 14px; background: var(--panel) }
            #situations a { font-weight: 600 } #situations p { margin: 6px 0 0 }
            details { border-top: 1px solid var(--line); padding: 8px 0 } summary b { margin-right: 8px }
            form { display: grid; grid-template-columns: repeat(auto-fill, minmax(250px, 1fr)); gap: 10px 18px; padding: 12px 0 }
            form label { display: flex; flex-direction: column; gap: 3px; font-size: 14px; color: var(--quiet) }
            form label.flag { flex-direction: row; align-items: center }
            input, select { font: inherit; min-height: 32px; color: var(--text); background: var(--panel);
              border: 1px solid var(--line); border-radius: 6px; padding: 3px 8px }
            """
        guard variant != .models else {
            let body: String = """
                \(ReadingPage.navigation)<h1>More models</h1>
                <p>These models compare the model checker with published state counts, or test the Chubby cell.</p>
                \(models.joined(separator: "\n"))
                """
            return ReadingPage.html(title: "More models", style: style, body: body)
        }
        let start: String =
            variant == .course
            ? "<a class=\"start\" href=\"/solve\">Type in a run</a> Get its diagram, and every answer with its reason."
            : "To type in your own runs, or to choose every step of a protocol, run <code>synod lab serve</code>."
        let body = """
            <h1>Synod's lab</h1>
            <p>Clocks, snapshots, multicast and consensus, worked out by Synod's own protocol code.</p>
            <p>\(start)</p>
            \(CourseTopics.html)
            <h2>Experiments</h2>
            <ul id="situations">
            \(cards.joined(separator: "\n"))
            </ul>
            <h2>Read why</h2>
            <ul id="concepts">
            \(concepts.joined(separator: "\n"))
            </ul>
            """
        let forms: String = """
            <h2>Choose every step</h2>
            \(models.joined(separator: "\n"))
            <p><a href="/models">More models, for comparing state counts</a></p>
            <h2>Watch a run</h2>
            \(scenarios.joined(separator: "\n"))
            """
        return ReadingPage.html(
            title: "Synod's lab", style: SolutionHTML.style + CourseTopics.style + style,
            body: body + (variant == .course ? forms : ""))
    }

    private static func form(_ address: String, _ name: String, _ summary: String, _ fields: [String])
        -> String
    {
        """
        <details><summary><b>\(XMLText.escaped(name))</b>\(XMLText.escaped(summary))</summary>
        <form action="\(address)">
        \(fields.joined(separator: "\n"))
        <button>begin</button>
        </form></details>
        """
    }

    // MARK: Fields

    private static func field(_ parameter: ModelCatalogue.Parameter) -> String {
        let standard = parameter.standard?.text ?? ""
        switch parameter.kind {
        case .number(let range): return number(parameter.name, parameter.meaning, standard, range)
        case .numbers: return text(parameter.name, parameter.meaning, standard)
        case .choice(let words): return choice(parameter.name, parameter.meaning, standard, words)
        case .flag: return flag(parameter.name, parameter.meaning)
        }
    }

    private static func field(_ parameter: ScenarioParameter) -> String {
        switch parameter.value {
        case .number(let standard, let range):
            return number(parameter.name, parameter.meaning, "\(standard)", range)
        case .choice(let standard, let words):
            return choice(parameter.name, parameter.meaning, standard, words)
        case .processes(let standard):
            return text(parameter.name, parameter.meaning, standard.map(String.init).joined(separator: ","))
        case .flag: return flag(parameter.name, parameter.meaning)
        }
    }

    private static func number(
        _ name: String, _ meaning: String, _ standard: String, _ range: ClosedRange<Int>
    ) -> String {
        let bounds = "min=\"\(range.lowerBound)\" max=\"\(range.upperBound)\""
        return labelled(
            meaning, "<input type=\"number\" name=\"\(name)\" placeholder=\"\(standard)\" \(bounds)>")
    }

    private static func text(_ name: String, _ meaning: String, _ standard: String) -> String {
        labelled(meaning, "<input name=\"\(name)\" placeholder=\"\(standard)\">")
    }

    private static func choice(
        _ name: String, _ meaning: String, _ standard: String, _ words: [String]
    ) -> String {
        let others = words.filter { $0 != standard }.map { "<option>\($0)</option>" }.joined()
        return labelled(
            meaning, "<select name=\"\(name)\"><option value=\"\">\(standard)</option>\(others)</select>")
    }

    private static func flag(_ name: String, _ meaning: String) -> String {
        "<label class=\"flag\"><input type=\"checkbox\" name=\"\(name)\" value=\"yes\">"
            + "\(XMLText.escaped(meaning))</label>"
    }

    private static func labelled(_ meaning: String, _ field: String) -> String {
        "<label>\(XMLText.escaped(meaning))\(field)</label>"
    }
}
