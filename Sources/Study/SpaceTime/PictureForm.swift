import TextForms

extension SpaceTimeRun {
    /// The diagram as a picture in SVG. Events are numbered, and below stand the legend and the sentence of
    /// each.
    public var svg: String { Picture(self).text }
}

private struct Picture {
    private let run: SpaceTimeRun
    private let layout: DiagramLayout
    private let lines: MessageLines
    private let width: Int

    private static let lineHeight = 19
    /// Of a wide letter, so that text fits whichever font shows it.
    private static let letterWidth = 8

    init(_ run: SpaceTimeRun) {
        self.run = run
        layout = DiagramLayout(run: run)
        lines = MessageLines(run)
        width = max(layout.width, 760, 32 + Self.letterWidth * max(run.title.count, run.command?.count ?? 0))
    }

    var text: String {
        var y = layout.height
        let body = head + lanes + cuts + messages + events + legend(at: &y) + story(at: &y)
        return """
            <svg xmlns="http://www.w3.org/2000/svg" width="\(width)" height="\(y)" \
            viewBox="0 0 \(width) \(y)" role="img" aria-label="\(XMLText.escaped(run.title))">
            <style>
            \(Palette.resolved(Self.style + "\n" + Palette.diagram))
            </style>
            <rect class="back" width="\(width)" height="\(y)"/>
            \(body)</svg>

            """
    }

    private static let style = """
        rect.back { fill: var(--back) } text { font: 13px system-ui, sans-serif; fill: var(--text) }
        text.title { font-weight: 600; font-size: 15px } text.violation { fill: var(--wrong) }
        text.command { font: 12px ui-monospace, monospace; fill: var(--quiet) }
        text.number { font-size: 10px; text-anchor: middle; fill: var(--quiet) }
        """

    private func words(_ text: String, _ kind: String = "", x: Int, y: Int) -> String {
        "<text class=\"\(kind)\" x=\"\(x)\" y=\"\(y)\">\(XMLText.escaped(text))</text>\n"
    }

    // MARK: The diagram

    private var head: String {
        words(run.title, "title", x: 16, y: 22)
            + (run.command.map { words($0, "command", x: 16, y: 40) } ?? "")
    }

    private var lanes: String {
        run.processes.enumerated().map { process, name in
            let y = layout.y(process: process)
            return words(name, x: 16, y: y + 4)
                + "<line class=\"lane\" x1=\"\(layout.left)\" y1=\"\(y)\" x2=\"\(width - 12)\" y2=\"\(y)\"/>\n"
        }.joined()
    }

    private var cuts: String {
        run.cuts.map { cut in
            let points = run.processes.indices.map { process in
                let (x, y) = (layout.x(cut: cut, process: process), layout.y(process: process))
                return "\(x),\(process == 0 ? DiagramLayout.top : y - 14) \(x),\(y + 14)"
            }
            let wrong = cut.isConsistent ? "" : " wrong"
            return "<polyline class=\"cut\(wrong)\" points=\"\(points.joined(separator: " "))\">"
                + "<title>\(XMLText.escaped(cut.note))</title></polyline>\n"
                + words(
                    cut.name, "cutname" + wrong, x: layout.x(cut: cut, process: 0) + 4, y: DiagramLayout.top)
        }.joined()
    }

    private var messages: String {
        let (crossing, uncaused) = (Set(run.cuts.flatMap(\.underWay)), Set(run.cuts.flatMap(\.uncaused)))
        return run.messages.enumerated().map { number, message in
            let atCut = uncaused.contains(number) ? " uncaused" : crossing.contains(number) ? " crossing" : ""
            let style = lines.lines[lines.places[number]].style
            return picture(of: message, "message \(message.kind.rawValue) \(style)\(atCut)")
        }.joined()
    }

    private func picture(of message: SpaceTimeRun.Message, _ kind: String) -> String {
        let (x1, y1) = (layout.x(event: message.sentBy), layout.y(process: message.from))
        let title = "<title>\(XMLText.escaped(message.label))</title>"
        func line(_ kind: String, _ x2: Int, _ y2: Int) -> String {
            "<line class=\"\(kind)\" x1=\"\(x1)\" y1=\"\(y1)\" x2=\"\(x2)\" y2=\"\(y2)\">\(title)</line>\n"
        }
        guard let receivedBy = message.receivedBy else {
            return line(kind + " lost", x1 + 18, y1 + (message.to > message.from ? 18 : -18))
        }
        let (x2, y2) = (layout.x(event: receivedBy), layout.y(process: message.to))
        guard message.from == message.to else { return line(kind, x2, y2) }
        let way = "M\(x1) \(y1) Q\((x1 + x2) / 2) \(y1 - 30) \(x2) \(y2)"
        return "<path class=\"\(kind)\" d=\"\(way)\">\(title)</path>\n"
    }

    private var events: String {
        var text = ""
        for (index, event) in run.events.enumerated() {
            let (x, y) = (layout.x(event: index), layout.y(process: event.process))
            let kind = "event \(event.kind.rawValue)" + (event.outlook.map { " \($0.rawValue)" } ?? "")
            text += "<circle class=\"\(kind)\" cx=\"\(x)\" cy=\"\(y)\" r=\"\(event.kind == .step ? 6 : 8)\">"
            text += "<title>\(index + 1). \(XMLText.escaped(event.sentence))</title></circle>\n"
            text += words("\(index + 1)", "number", x: x, y: y + 20)
        }
        // Marks that would touch stand in two rows.
        var ends = run.processes.map { _ in 0 }
        for mark in run.notes.marks where run.events.indices.contains(mark.event) {
            let (x, process) = (layout.x(event: mark.event), run.events[mark.event].process)
            let half = mark.text.count * Self.letterWidth / 2
            let isRaised = x - half < ends[process]
            if !isRaised { ends[process] = x + half }
            text += words(mark.text, "mark", x: x, y: layout.y(process: process) - (isRaised ? 28 : 14))
        }
        return text
    }

    // MARK: Below it

    private func legend(at y: inout Int) -> String {
        var items = lines.lines.enumerated().map { place, line in
            let kind = lines.places.firstIndex(of: place).map { run.messages[$0].kind.rawValue } ?? ""
            return (kind: "message \(kind) \(line.style)", name: line.name)
        }
        if run.cuts.contains(where: { !$0.underWay.isEmpty }) {
            items.append(("message crossing", "on its way across the cut"))
        }
        if run.cuts.contains(where: { !$0.isConsistent }) {
            items.append(("message uncaused", "received before the cut, sent after it"))
        }
        var (text, x) = ("", 16)
        for (kind, name) in items {
            let room = 44 + name.count * Self.letterWidth
            if x > 16, x + room > min(width, 1200) { (x, y) = (16, y + Self.lineHeight) }
            text += "<line class=\"\(kind)\" x1=\"\(x)\" y1=\"\(y - 4)\" x2=\"\(x + 24)\" y2=\"\(y - 4)\"/>\n"
            text += words(name, x: x + 30, y: y)
            x += room
        }
        if !items.isEmpty { y += Self.lineHeight * 3 / 2 }
        return text
    }

    private func story(at y: inout Int) -> String {
        let sentences = run.events.enumerated().map { index, event in
            (text: "\(index + 1). \(event.sentence)", kind: event.kind == .violation ? "violation" : "")
        }
        let letters = (min(width, 1200) - 56) / Self.letterWidth
        var text = ""
        for (sentence, kind) in sentences + run.summary.map({ (text: $0, kind: "") }) {
            var (rest, x) = (sentence[...], 16)
            while !rest.isEmpty {
                let most = rest.prefix(letters)
                let end = most.endIndex == rest.endIndex ? nil : most.lastIndex(of: " ")
                let line = end.map { most[...$0] } ?? most
                text += words(String(line), kind, x: x, y: y)
                (rest, x, y) = (rest[line.endIndex...], 40, y + Self.lineHeight)
            }
        }
        return text
    }
}
