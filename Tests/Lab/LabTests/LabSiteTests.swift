import Models
import Testing

@testable import Lab

@Suite struct LabSiteTests {
    private let site = LabSite(statesLimit: 50_000)

    private func links(on path: String) -> [String] {
        site.answer(path: path, query: [:]).body.matches(of: /(?:href|action)="(\/[^"]*)"/).map {
            String($0.1)
        }
    }

    @Test("each run and each model links to a concept page that the first page lists")
    func concepts() {
        let listed = Set(links(on: "/").filter { $0.hasPrefix("/concepts/") })
        let paths =
            ScenarioCatalogue.scenarios.map { "/run/\($0.name)" }
            + ModelCatalogue.entries.map { "/steer/\($0.name)" }
        for path in paths {
            let found = Set(links(on: path))
            #expect(found.contains("/") && found.count > 1 && found.subtracting(listed) == ["/"], "\(path)")
        }
    }

    @Test("every address on the first page and on the concept pages leads somewhere")
    func links() throws {
        let first = links(on: "/")
        #expect(first.count > 20 && first.contains { $0.hasPrefix("/run/causal-chat?") })
        let addresses = Set(first + first.filter { $0.hasPrefix("/concepts/") }.flatMap { links(on: $0) })
        #expect(addresses.contains("/run/causal-chat?questions=1&amp;seed=5&amp;fifo=yes"))
        for address in addresses {
            let parts = address.replacing("&amp;", with: "&").split(separator: "?", maxSplits: 1)
            let words = parts.dropFirst().joined().split(separator: "&").map { word in
                let pair = word.split(separator: "=", maxSplits: 1).map(String.init)
                return (pair[0], pair[1])
            }
            let answer = site.answer(path: String(parts[0]), query: Dictionary(words) { $1 })
            #expect(answer.status == 200, "\(address): \(answer.body.prefix(200))")
        }
    }

    @Test("a form that was not filled in gives the standard")
    func emptyFields() {
        let filled = site.answer(path: "/steer/paxos", query: ["acceptors": "3"]).body
        #expect(filled.contains("a3 starts"))
        let empty = site.answer(path: "/steer/paxos", query: ["acceptors": "", "ballots": ""])
        #expect(empty.status == 200 && empty.body.contains("a3 starts"))
    }

    @Test("runs come in every form")
    func forms() {
        for (form, type) in [
            "text": "text/plain; charset=utf-8", "json": "application/json", "svg": "image/svg+xml",
            "shiviz": "text/plain; charset=utf-8", "html": "text/html; charset=utf-8",
        ] {
            for path in ["/steer/paxos", "/run/paxos-duel"] {
                let answer = site.answer(path: path, query: ["format": form])
                #expect(answer.status == 200 && answer.type == type, "\(path) as \(form)")
            }
        }
    }

    @Test("what is not there, or makes no sense, is said")
    func refusals() {
        #expect(site.answer(path: "/elsewhere", query: [:]).status == 404)
        #expect(site.answer(path: "/steer/paxos/more", query: [:]).status == 404)
        for (path, query) in [
            ("/steer/paxo", [:]), ("/steer/paxos", ["steps": "99"]), ("/run/none", [:]),
            ("/outcomes/paxos.json", ["ballots": "many"]), ("/run/paxos-duel", ["format": "pdf"]),
        ] as [(String, [String: String])] {
            let answer = site.answer(path: path, query: query)
            #expect(answer.status == 400 && !answer.body.isEmpty, "\(path)")
        }
    }
}
