import RunSolver
import SpaceTime
import TextForms

/// The parts that the solver's page, the exercise sheets and the concept pages share.
package enum SolutionHTML {
    static let style: String = """
        figure { margin: 12px 0 } figcaption { color: var(--quiet); font-size: 14px; margin-top: 4px }
        figure div { overflow-x: auto; border: 1px solid var(--line); border-radius: 8px }
        figure img { display: block; max-width: max(100%, 640px); margin: 0 auto } figure img.wide { max-width: none }
        figcaption a { margin-right: 16px } .quiet { color: var(--quiet); font-size: 14px }
        pre.run { background: var(--panel); padding: 10px 12px; border-radius: 6px; white-space: pre-wrap; font-size: 14px }
        .answers { border-collapse: collapse; width: 100%; font-size: 15px; overflow-wrap: anywhere }
        .answers :is(th, td) { border-top: 1px solid var(--line); padding: 5px 14px 5px 0; text-align: left; vertical-align: baseline }
        .answers th { font-weight: 400; width: 25% } .answers .value { font: 600 14px ui-monospace, monospace; width: 22% }
        @media screen and (max-width: 640px) { .answers tr { display: flex; flex-wrap: wrap; align-items: baseline; border-top: 1px solid var(--line) }
          .answers :is(th, td, .value) { border: 0; width: auto } .answers .quiet { width: 100%; padding-top: 0 } }
        @media print { nav, figcaption, button, .screen { display: none !important } tr { break-inside: avoid }
          figure img, figure img.wide { max-width: 100% } }
        .answers { table-layout: fixed } .answers .outcomes td { border: 0; padding: 0 0 8px 16px; width: 100% }
        .outcomes summary, .outcomes td > p { font: 14px/24px ui-monospace, monospace; margin: 0 } .outcomes details[open] { margin-bottom: 12px }
        \(FigurePlayer.style)
        """

    private static let dataURLEncoding = PercentEncoding(alphanumericsAnd: ",-./:")

    /// The diagram is an image inside the page, so its style sheet cannot affect the page and a saved page keeps it.
    static func figure(_ run: SpaceTimeRun, file: String, description: String? = nil, links: String = "")
        -> String
    {
        guard !run.events.isEmpty else { return "" }
        let address: String = "data:image/svg+xml," + dataURLEncoding.encode(run.figure)
        return """
            <figure><div tabindex="0"><img\(run.events.count > 40 ? " class=\"wide\"" : "") src="\(address)" \
            alt="\(XMLText.escaped(description ?? "Space-time diagram: \(run.title)"))"></div>
            <figcaption>\(links)<a href="\(address)" download="\(file).svg">Download SVG</a></figcaption></figure>

            """
    }

    /// Escapes a run and keeps its line breaks.
    static func escaped(run: String) -> String {
        run.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline).map {
            XMLText.escaped(String($0))
        }.joined(separator: "\n")
    }

    /// A page without a server draws the runs of this many outcomes of a section. The others have only their text.
    private static let drawnOutcomes: Int = 24

    /// - Parameter isLive: whether the page can ask the server to draw the run of an outcome.
    static func html(_ section: Solution.Section, links: String = "", isLive: Bool = false) -> String {
        var drawn: Int = 0
        func html(_ outcome: Solution.Outcome) -> String {
            guard let run = outcome.run else { return "<p>\(XMLText.escaped(outcome.title))</p>" }
            drawn += 1
            let picture: String =
                isLive
                ? "<a href=\"/solve?run=\(dataURLEncoding.encode(run))\">Open this run</a>"
                : (drawn <= drawnOutcomes ? outcome.diagram : nil).map {
                    figure($0, file: "outcome-\(drawn)")
                } ?? ""
            return
                "<details><summary>\(XMLText.escaped(outcome.title))</summary><pre class=\"run\">\(escaped(run: run))</pre>\(picture)</details>\n"
        }
        let rows: [String] = section.answers.map { answer in
            let outcomes: String =
                answer.outcomes.isEmpty
                ? ""
                : "<tr class=\"outcomes\"><td colspan=\"3\">\(answer.outcomes.map(html).joined())</td></tr>\n"
            return
                "<tr><th scope=\"row\">\(XMLText.escaped(answer.question))</th><td class=\"value\">\(XMLText.escaped(answer.value))</td>"
                + "<td class=\"quiet\">\(XMLText.escaped(answer.reason))</td></tr>\n\(outcomes)"
        }
        return figure(section.diagram(), file: section.topic.rawValue, links: links)
            + "<p class=\"quiet\"><b>Assumptions.</b> \(XMLText.escaped(section.assumptions))</p>\n<table class=\"answers\">\n\(rows.joined())</table>\n"
    }

    /// A page with a run and its answers that needs no server.
    package static func page(run: String, _ sections: [Solution.Section], isInLab: Bool = false) -> String {
        let parts: [String] = sections.map { "<h2>\($0.topic.title)</h2>\n" + html($0) }
        return ReadingPage.html(
            title: "Solution", style: style,
            body:
                "\(isInLab ? ReadingPage.navigation : "")<h1>Solution</h1>\n<pre class=\"run\">\(escaped(run: run))</pre>\n\(parts.joined())",
            script: FigurePlayer.script
        )
    }
}
