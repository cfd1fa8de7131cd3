import RunSolver
import SpaceTime

/// The cards with which the lab's first page begins.
enum CourseTopics {
    static let style: String = """
        #course { display: grid; grid-template-columns: repeat(auto-fill, minmax(280px, 1fr)); gap: 12px; padding: 0; list-style: none }
        #course li { border: 1px solid var(--line); border-radius: 8px; padding: 10px 14px; background: var(--panel) }
        #course b { display: block } #course a { display: inline-block; padding: 3px 0; margin-right: 12px }
        a.start { display: inline-block; padding: 6px 14px; margin-right: 10px; border-radius: 6px; font-weight: 600;
          background: var(--text); color: var(--back); text-decoration: none }
        """

    static var html: String {
        let cards: [String] = Topic.allCases.map {
            """
            <li><b>\($0.title)</b><a href="/concepts/\($0.concept.page)">Concept</a><a href="/solve?example=\($0)">Example</a>\
            <a href="/exercise/\($0)?seed=1">Exercise</a></li>
            """
        }
        let others: String = """
            <li><b>Gossip</b><a href="/concepts/gossip">Concept</a><a href="/run/gossip">Example</a></li>
            <li><b>Sessions and locks</b><a href="/concepts/sessions-and-locks">Concept</a><a href="/solve?example=fencing">Example</a></li>
            <li><b>What can happen?</b><a href="/solve?example=snapshots">Snapshots</a><a href="/solve?example=orders">Orders</a>\
            <a href="/solve?example=values">Values</a><a href="/solve?example=counterexample">A broken rule</a></li>
            """
        return
            "<h2>Course topics</h2>\n<ul id=\"course\">\n\(cards.joined(separator: "\n"))\n\(others)</ul>\n"
            + (ConceptPages.figure("causal", description: "An answer is buffered until its question arrives")
                ?? "")
    }
}

extension Topic {
    var concept: RunNotes.Concept {
        switch self {
        case .lamport, .vector: .logicalClocks
        case .cuts: .consistentCuts
        case .snapshot: .chandyLamport
        case .fifo, .causal: .timestamps
        case .order, .sequencer, .isis: .totalOrder
        case .paxos: .quorums
        case .rounds: .synchronousConsensus
        case .liveness: .safetyAndLiveness
        case .flp: .impossibility
        }
    }
}
