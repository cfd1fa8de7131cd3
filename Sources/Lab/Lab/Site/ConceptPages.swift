import CConceptPages
import Exploration
import RunSolver
import SpaceTime
import TextForms

/// The pages of `docs/concepts` within the lab. The build embeds their text, so the binary needs no other file.
enum ConceptPages {
    /// Nil if there is no such concept page.
    static func answer(_ name: String) -> PageAnswer? {
        guard let concept = [RunNotes.Concept].all.first(where: { $0.page == name }),
            let text = synod_concept_page(name)
        else { return nil }
        let markdown = Markdown(address: Self.address(ofLink:), command: Self.address(ofCommand:)) {
            path, description in
            Self.figure(
                String(path.trimmingPrefix("figures/").prefix { $0 != "." }), description: description)
        }
        let body = markdown.html(String(cString: text))
        return PageAnswer(
            ReadingPage.html(
                title: concept.question, style: SolutionHTML.style + Self.style,
                body: "<nav><a href=\"/\">The lab</a></nav>\n<article>\n\(body)</article>",
                script: FigurePlayer.script))
    }

    /// The files in `docs/concepts/figures` are the diagrams of the examples of the same names.
    static func figure(_ name: String, description: String) -> String? {
        guard let solution = try? Solution(ExampleRuns.text(named: name), preferring: nil) else { return nil }
        let links: String =
            "\(XMLText.escaped(description)). <a href=\"/solve?example=\(name)\">Open this run</a>"
        return SolutionHTML.figure(
            solution.sections[0].diagram(), file: name, description: description, links: links)
    }

    private static let style = """
        body { max-width: 820px } code { font-size: 14px; overflow-wrap: anywhere }
        pre { overflow-x: auto; padding: 10px 12px; border-radius: 6px; background: var(--panel); line-height: 1.3 }
        pre code { overflow-wrap: normal } pre a { display: inline-block; padding: 4px 0 }
        .table { overflow-x: auto } table { border-collapse: collapse; font-size: 15px; min-width: 540px }
        th, td { border-bottom: 1px solid var(--line); padding: 4px 12px 4px 0; text-align: left; vertical-align: top }
        td code { overflow-wrap: normal }
        """

    /// Only the concept pages are here.
    private static func address(ofLink link: String) -> String? {
        let page = link.prefix { $0 != "." }
        return [RunNotes.Concept].all.contains { $0.page == page } ? "/concepts/\(page)" : nil
    }

    /// Where the lab shows what a command of the manual prints.
    static func address(ofCommand line: String) -> String? {
        let words = line.prefix { $0 != "#" }.split(separator: " ").map(String.init)
        if words.count == 5, words.starts(with: ["synod", "lab", "solve", "--example"]) {
            return "/solve?example=\(words[4])"
        }
        if words.count == 4, words.starts(with: ["synod", "lab", "exercise"]) {
            return "/exercise/\(words[3])?seed=1"
        }
        guard words.count > 3, words.starts(with: ["synod", "lab"]), ["run", "steer"].contains(words[2])
        else {
            return nil
        }
        let query = words.indices.filter { words[$0].hasPrefix("--") }.map { place in
            let value = words.dropFirst(place + 1).first.flatMap { $0.hasPrefix("--") ? nil : $0 }
            return "\(words[place].dropFirst(2))=\(value ?? "yes")"
        }
        return "/\(words[2])/\(words[3])" + (query.isEmpty ? "" : "?" + query.joined(separator: "&"))
    }
}
