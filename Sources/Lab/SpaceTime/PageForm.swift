import TextForms

/// What a page has beside the diagram and the states.
public struct PageAddition: Sendable {
    /// HTML that stands first beside the diagram.
    let beside: String
    /// Runs after the page's own script, and may ask the server that the page came from.
    let script: String

    public init(beside: String, script: String) {
        self.beside = beside
        self.script = script
    }
}

extension SpaceTimeRun {
    /// The diagram as one page that needs nothing else: it scrubs through the run, shows what each process knows, and
    /// marks the past and the future of an event.
    public var page: String { page(adding: nil) }

    /// The colours and forms that pages share.
    public static var pageStyle: String { PageStyle.text }

    /// The run as a page of HTML.
    ///
    /// - Parameters:
    ///   - addition: further parts of the page, beside the diagram and the states.
    ///   - isInLab: the lab serves the page, which then links to the lab's first page and its concept pages.
    public func page(adding addition: PageAddition?, isInLab: Bool = false) -> String {
        """
        <!DOCTYPE html>
        <html lang="en">
        <head>
        <meta charset="utf-8">
        <meta name="viewport" content="width=device-width, initial-scale=1">
        <meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'; \
        script-src 'unsafe-inline'; img-src data:\(addition == nil ? "" : "; connect-src 'self'")">
        <link rel="icon" href="data:,">
        <title>\(XMLText.escaped(title))</title>
        <style>
        \(PageStyle.text)
        </style>
        </head>
        <body>
        <header>
        <h1>\(XMLText.escaped(title)) \(verdict)</h1>
        \(command.map { "<p id=\"command\"><code>\(XMLText.escaped($0))</code></p>" } ?? "")
        <div class="controls" role="toolbar" aria-label="Moving through the run">
        <button id="first" title="To the beginning (Home)" aria-label="To the beginning">⇤</button>
        <button id="back" title="One event back (←)" aria-label="One event back">←</button>
        <button id="play" title="Play (space)" aria-label="Play">play</button>
        <button id="forward" title="One event on (→)" aria-label="One event on">→</button>
        <button id="last" title="To the end (End)" aria-label="To the end">⇥</button>
        <input id="scrub" type="range" min="0" value="0" aria-label="The current event">
        <button id="more" hidden></button>
        <output id="place" for="scrub"></output>
        <button id="tell" title="The sentences of all events (e)" aria-controls="story">events</button>
        <label>zoom <input id="zoom" type="range" min="10" max="90" value="26" aria-label="Zoom"></label>
        <label>show <select id="kinds" aria-label="Which messages are shown"></select></label>
        </div>
        <p id="sentence" role="status" aria-live="polite"></p>
        </header>
        <main>
        <div id="diagram" tabindex="0" aria-label="Space-time diagram: a line for each process, time to the right"></div>
        <ol id="story" role="listbox" tabindex="0" aria-label="The sentences of all events"></ol>
        <aside>\(addition?.beside ?? "")
        <div id="beside" role="region" aria-label="What is known at the current event"></div>
        </aside>
        </main>
        <footer>\(links(isInLab: isInLab))
        <details id="legendbox"><summary>what is what</summary><div id="legend"></div></details></footer>
        <script type="application/json" id="run">\(json)</script>
        <script>
        \(PageDrawing.text)
        \(PageLabels.text)
        \(PageStory.text)
        \(PageScript.text)
        </script>
        \(addition.map { "<script>\n\($0.script)\n</script>" } ?? "")
        </body>
        </html>

        """
    }

    private var verdict: String {
        let words = isKept.map { notes.verdict ?? ($0 ? "promise kept" : "promise broken") } ?? ""
        return "<span class=\"verdict\(isKept == false ? " wrong" : "")\">\(XMLText.escaped(words))</span>"
    }

    /// A file has no server to link to, so it names the pages of the manual.
    private func links(isInLab: Bool) -> String {
        let concepts = notes.concepts.map { concept in
            let (page, question) = (XMLText.escaped(concept.page), XMLText.escaped(concept.question))
            return isInLab
                ? "<a href=\"/concepts/\(page)\">\(question)</a>"
                : "<span title=\"\(question)\">explained in docs/concepts/\(page).md</span>"
        }
        let picture: String = "<a id=\"picture\" href=\"?format=svg\" download=\"run.svg\">Download SVG</a>"
        let all = isInLab ? ["<a href=\"/\">The lab</a>"] + concepts + [picture] : concepts
        return all.isEmpty ? "" : "<nav aria-label=\"To read on\">\(all.joined())</nav>"
    }
}
