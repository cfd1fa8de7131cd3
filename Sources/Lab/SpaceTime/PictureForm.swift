import TextForms

extension SpaceTimeRun {
    /// The diagram as a picture in SVG. Events are numbered, and below stand the legend and the sentence of
    /// each.
    public var svg: String { Picture(self, isNumbered: true).text }

    /// The diagram in SVG without event numbers and sentences, for a run whose marks explain it.
    package var figure: String { Picture(self, isNumbered: false).text }
}

private struct Picture {
    private let run: SpaceTimeRun
    private let isNumbered: Bool
    private let placement: LabelPlacement
    private var layout: DiagramLayout { placement.layout }
    private let lines: MessageLines
    private let width: Int
    /// The names of the multicasts in alphabetical order, so that each keeps its style when the run changes.
    private let multicasts: [String]

    private static let lineHeight = 19
    /// Of a wide letter, so that text fits whichever font shows it.
    private static let letterWidth = 8

    init(_ run: SpaceTimeRun, isNumbered: Bool) {
        self.run = run
        self.isNumbered = isNumbered
        placement = LabelPlacement.best(for: run, isNumbered: isNumbered)
        lines = MessageLines(run)
        multicasts = Set(run.notes.multicasts.compactMap { $0 }).sorted()
        let heading: Int = 32 + max(9 * run.title.count, Self.letterWidth * (run.command?.count ?? 0))
        width = max(Int(placement.layout.right), isNumbered ? 760 : 680, heading)
    }

    var text: String {
        var y = Int(layout.bottom) + 16
        let body = [head, lanes, cuts, messages, labels, events, legend(at: &y), story(at: &y)].joined()
        return """
            <svg xmlns="http://www.w3.org/2000/svg" width="\(width)" height="\(y)" \
            viewBox="0 0 \(width) \(y)" role="img" aria-label="\(XMLText.escaped(run.title))">
            <style>
            \(Palette.resolved(Self.style + "\n" + Palette.diagram))\(MulticastStyle.rules(count: multicasts.count))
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
        text.label { font: 12px ui-monospace, monospace; text-anchor: middle }
        text.mark { paint-order: stroke; stroke: var(--back); stroke-width: 3px }
        .leader { fill: none; stroke: var(--quiet); stroke-width: .8 }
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
            let y = Int(layout.y(process: process))
            return words(name, x: 16, y: y + 4)
                + "<line class=\"lane\" x1=\"\(Int(layout.left))\" y1=\"\(y)\" x2=\"\(width - 12)\" y2=\"\(y)\"/>\n"
        }.joined()
    }

    private var cuts: String {
        run.cuts.enumerated().map { number, cut -> String in
            let points: [DiagramPoint] = layout.points(of: cut)
            let wrong: String = cut.isConsistent ? "" : " wrong"
            let x: Int = min(Int(points.first?.x ?? 0) - 6, width - Self.letterWidth * (cut.name.count + 3))
            return "<polyline class=\"cut\(wrong)\" points=\"\(points.map(\.text).joined(separator: " "))\">"
                + "<title>\(XMLText.escaped(cut.note))</title></polyline>\n"
                + words("✂ \(cut.name)", "cutname" + wrong, x: x, y: Int(layout.top) - 5 - number % 3 * 15)
        }.joined()
    }

    private var messages: String {
        let (crossing, uncaused) = (Set(run.cuts.flatMap(\.underWay)), Set(run.cuts.flatMap(\.uncaused)))
        return layout.arrows.map { arrow -> String in
            let (number, message) = (arrow.message, run.messages[arrow.message])
            let atCut = uncaused.contains(number) ? " uncaused" : crossing.contains(number) ? " crossing" : ""
            let lost: String = message.receivedBy == nil ? " lost" : ""
            let multicast: Int? =
                atCut.isEmpty ? run.notes.multicast(of: number).flatMap(multicasts.firstIndex) : nil
            let style: String = multicast.map { "multicast\($0)" } ?? lines.lines[lines.places[number]].style
            let kind: String = "\(message.kind.rawValue) \(style)\(atCut)\(lost)"
            let address: String =
                run.notes.address(of: number).map { " data-address=\"\(XMLText.escaped($0))\"" } ?? ""
            return
                "<g \(ends(of: arrow))\(address)><polyline class=\"message \(kind)\" data-message=\"\(number)\" "
                + "points=\"\(arrow.points.map(\.text).joined(separator: " "))\">"
                + "<title>\(XMLText.escaped(arrow.label))</title></polyline>\n"
                + "<polygon class=\"head \(kind)\" points=\"\(head(of: arrow, gap: lost.isEmpty ? 7 : 0))\"/></g>\n"
        }.joined()
    }

    /// The attributes that tell a page's script which events an arrow connects.
    private func ends(of arrow: DiagramLayout.Arrow) -> String {
        let message: SpaceTimeRun.Message = run.messages[arrow.message]
        return "data-sent=\"\(message.sentBy)\""
            + (message.receivedBy.map { " data-received=\"\($0)\"" } ?? "")
    }

    /// The corners of an arrowhead whose tip is `gap` pixels before the end of the line.
    private func head(of arrow: DiagramLayout.Arrow, gap: Double) -> String {
        guard let line = DiagramBox.segments(arrow.points).last, let end = arrow.points.last else {
            return ""
        }
        let corners: [(back: Double, side: Double)] = [(gap, 0), (gap + 11, 4), (gap + 11, -4)]
        return corners.map { back, side -> String in
            let x: Double = end.x - back * line.cosine - side * line.sine
            return DiagramPoint(x: x, y: end.y - back * line.sine + side * line.cosine).text
        }.joined(separator: " ")
    }

    private var labels: String {
        var text: String = ""
        for case (let arrow, let (box, rows)?) in zip(layout.arrows, placement.labels) {
            let (cosine, sine) = ((box.cosine * 1000).rounded() / 1000, (box.sine * 1000).rounded() / 1000)
            let (half, top): (Int, Int) = (Int(box.halfWidth), Int(box.halfHeight))
            text +=
                "<g \(ends(of: arrow)) transform=\"matrix(\(cosine),\(sine),\(0 - sine),\(cosine),\(box.center.text))\">"
            text +=
                "<rect class=\"back\" x=\"\(-half)\" y=\"\(-top)\" width=\"\(2 * half)\" height=\"\(2 * top)\" rx=\"4\"/>"
            text += "<text class=\"label\" data-message=\"\(arrow.message)\">"
            for (row, words) in rows.enumerated() {
                text += "<tspan x=\"0\" y=\"\(11 - top + 13 * row)\">\(XMLText.escaped(words))</tspan>"
            }
            text += "</text></g>\n"
        }
        return text
    }

    private var events: String {
        var text = ""
        for (index, event) in run.events.enumerated() {
            let point: DiagramPoint = layout.point(event: index)
            let (x, y) = (Int(point.x.rounded()), Int(point.y))
            let kind = "event \(event.kind.rawValue)" + (event.outlook.map { " \($0.rawValue)" } ?? "")
            text += "<g data-clock=\"\(event.clock.map(String.init).joined(separator: ","))\">"
            if let leader = placement.leaders[index] {
                text += "<polyline class=\"leader\" points=\"\(leader.map(\.text).joined(separator: " "))\"/>"
            }
            text += "<circle class=\"\(kind)\" cx=\"\(x)\" cy=\"\(y)\" r=\"\(event.kind == .step ? 6 : 8)\">"
            text += "<title>\(index + 1). \(XMLText.escaped(event.sentence))</title></circle>\n"
            let box: DiagramBox = placement.captions[index]
            for (row, caption) in layout.captions[index].enumerated() {
                text += words(
                    caption, isNumbered && row == 0 ? "number" : "mark", x: Int(box.center.x),
                    y: Int(box.center.y - box.halfHeight) + 11 + 14 * row)
            }
            text += "</g>"
        }
        return text
    }

    // MARK: Below it

    private func legend(at y: inout Int) -> String {
        var items = lines.lines.enumerated().map { place, line in
            let kind = lines.places.firstIndex(of: place).map { run.messages[$0].kind.rawValue } ?? ""
            return (kind: "message \(kind) \(line.style)", name: line.name)
        }
        if !isNumbered, items.count == 1 { items = [] }
        if run.notes.multicastCopies == run.messages.count(where: { $0.kind == .application }) {
            items.removeAll { !multicasts.isEmpty && $0.kind.hasPrefix("message application") }
        }
        items += multicasts.enumerated().map { ("message multicast\($0)", $1) }
        if !isNumbered, run.messages.contains(where: { $0.receivedBy == nil }) {
            items.append(("message lost", "short arrow: does not arrive in this run"))
        }
        if run.cuts.contains(where: { !$0.underWay.isEmpty }) {
            items.append(("message crossing", "on its way across the cut"))
        }
        if run.cuts.contains(where: { !$0.isConsistent }) {
            items.append(("message uncaused", "received before the cut, sent after it"))
        }
        var (text, x) = ("", 16)
        for (kind, name) in items {
            let length: Int = kind.contains("multicast") ? 48 : 24
            let room = length + 20 + name.count * Self.letterWidth
            if x > 16, x + room > min(width, 1200) { (x, y) = (16, y + Self.lineHeight) }
            text +=
                "<line class=\"\(kind)\" x1=\"\(x)\" y1=\"\(y - 4)\" x2=\"\(x + length)\" y2=\"\(y - 4)\"/>\n"
            text += words(name, x: x + length + 6, y: y)
            x += room
        }
        if !items.isEmpty { y += Self.lineHeight * 3 / 2 }
        return text
    }

    private func describe(_ arrow: DiagramLayout.Arrow) -> String {
        let message: SpaceTimeRun.Message = run.messages[arrow.message]
        func name(_ event: Int) -> String {
            isNumbered ? "event \(event + 1)" : run.processes[run.events[event].process]
        }
        return "\(arrow.label) from \(name(message.sentBy))"
            + (message.receivedBy.map { " to \(name($0))" } ?? "")
    }

    private func story(at y: inout Int) -> String {
        var sentences = (isNumbered ? run.events : []).enumerated().map { index, event in
            (text: "\(index + 1). \(event.sentence)", kind: event.kind == .violation ? "violation" : "")
        }
        if !placement.unplaced.isEmpty {
            let list: String = placement.unplaced.map { describe(layout.arrows[$0]) }.joined(separator: "; ")
            sentences.append(("Arrows without space for a label: \(list)", ""))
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
