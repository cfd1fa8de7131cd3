import Exploration
import RunSolver
import SpaceTime

/// The lab as files with relative links: the first page, and every page that can be reached from it.
package struct StaticSite {
    private let site = LabSite(statesLimit: 1)
    /// The number of exercise sheets for each topic.
    private let sheets: Int

    package init(sheets: Int) { self.sheets = sheets }

    /// Calls `write` with the name and the text of each file.
    package func export(_ write: (String, String) throws -> Void) throws {
        var pending: [String] = ["/"]
        var known: Set<String> = ["/"]
        while let address = pending.popLast() {
            let file: String = Self.name(of: address)
            let (html, picture): (String, String?) = try page(at: address)
            if let picture { try write("\(file).svg", picture) }
            // Quotes inside text are escaped, so every piece between two quotes that follows href= is a link.
            var pieces: [String] = html.utf8.split(separator: 0x22, omittingEmptySubsequences: false).map {
                String(Substring($0))
            }
            for index in pieces.indices.dropFirst() where pieces[index - 1].hasSuffix(" href=") {
                if pieces[index] == "?format=svg" { pieces[index] = "\(file).svg" }
                guard pieces[index].hasPrefix("/") else { continue }
                let target: String = pieces[index].replacing("&amp;", with: "&")
                if known.insert(target).inserted { pending.append(target) }
                pieces[index] = Self.name(of: target) + ".html"
            }
            try write("\(file).html", pieces.joined(separator: "\""))
        }
        for (name, _) in ExampleRuns.all { try write("figure-\(name).svg", ExampleRuns.figure(named: name)) }
    }

    private static func name(of address: String) -> String {
        address == "/" ? "index" : address.split { !$0.isLetter && !$0.isNumber }.joined(separator: "-")
    }

    private func page(at address: String) throws -> (html: String, picture: String?) {
        let request = PageRequest(target: address[...]) { false }
        var query: [String: String] = request.query
        let run: SpaceTimeRun
        switch request.parts.first {
        case nil: return (LabIndex.page(.exported), nil)
        case "solve":
            let text: String = try ExampleRuns.text(named: query["example"] ?? "")
            return (SolutionHTML.page(run: text, try Solution(text).sections, isInLab: true), nil)
        case "exercise":
            let seed: Int = query["seed"].flatMap { Int($0) } ?? 1
            return (
                ExercisePage.html(
                    try Exercise(Topic(named: request.parts[1]), seed: seed), next: seed % sheets + 1), nil
            )
        case "run": run = try ScenarioCatalogue.scenario(request.parts[1]).run(query).run
        case "steer":
            let steps: String = query.removeValue(forKey: "steps") ?? ""
            run = try SteeredModel(request.parts[1], query, steps: steps).diagram
        default:
            let answer: PageAnswer = site.answer(request)
            guard answer.status == 200 else { throw ScenarioError(String(answer.body.dropLast())) }
            return (answer.body, nil)
        }
        return (run.page(adding: nil, isInLab: true), run.svg)
    }
}
