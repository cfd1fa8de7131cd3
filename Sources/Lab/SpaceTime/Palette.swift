/// The colours of pages and pictures. Each has one meaning, and the same hue in light and dark.
///
/// Red is what is wrong, and nothing else. What says nothing special is grey: a step, a message, and the
/// rings of happens-before, which differ by their form.
enum Palette {
    typealias Colour = (name: String, light: String, dark: String)

    /// How many phases of a protocol have a colour.
    static let phases = 4

    static let meanings: [Colour] = [
        ("wrong", "#d11a2a", "#ff5566"), ("milestone", "#2f9133", "#5cc85c"), ("cut", "#00766f", "#1fb5a5"),
        ("marker", "#dc5410", "#ff8a2b"), ("open", "#8a55d0", "#b98cf5"), ("zero", "#1f62c8", "#5a9bff"),
        ("one", "#b98a00", "#f2cc3d"), ("phase1", "#cf3795", "#f573c0"), ("phase2", "#0a9fc4", "#62dcf5"),
        ("phase3", "#7a4520", "#b07a50"), ("phase4", "#748a00", "#a9c12a"),
    ]

    static let greys: [Colour] = [
        ("back", "#fbfcfd", "#12181f"), ("panel", "#f1f4f7", "#1a222b"), ("line", "#c9d3dc", "#33404d"),
        ("text", "#24303c", "#dbe4ec"), ("quiet", "#5c6873", "#93a3b3"), ("event", "#858d95", "#7d868f"),
        ("crash", "#24303c", "#dbe4ec"), ("past", "#39434d", "#c9d2da"), ("future", "#39434d", "#c9d2da"),
        ("application", "#4b5661", "#b4bec8"), ("control", "#98a2ac", "#6b7681"),
    ]

    /// Variables of a style sheet.
    static var variables: String {
        func list(_ value: (Colour) -> String) -> String {
            (greys + meanings).map { "--\($0.name): \(value($0))" }.joined(separator: "; ")
        }
        return """
            :root { color-scheme: light dark; \(list { $0.light }) }
            @media (prefers-color-scheme: dark) { :root { \(list { $0.dark }) } }
            """
    }

    /// The forms of a diagram, the same in a page and in a picture.
    static let diagram = """
        .lane { stroke: var(--line); stroke-width: 1.5 }
        .message { fill: none; stroke-width: 1.5; stroke: var(--application) }
        .message.marker { stroke: var(--marker); stroke-dasharray: 6 4 } .message.control { stroke: var(--control) }
        .message.phase1 { stroke: var(--phase1) } .message.phase2 { stroke: var(--phase2) }
        .message.phase3 { stroke: var(--phase3) } .message.phase4 { stroke: var(--phase4) }
        .message.answer { stroke-dasharray: 9 4 } .message.lost { stroke-dasharray: 2 3 }
        .message.crossing { stroke: var(--cut); stroke-width: 2.5 }
        .message.uncaused { stroke: var(--wrong); stroke-width: 3 }
        .head { fill: var(--application) } .head.marker { fill: var(--marker) } .head.control { fill: var(--control) }
        .head.phase1 { fill: var(--phase1) } .head.phase2 { fill: var(--phase2) }
        .head.phase3 { fill: var(--phase3) } .head.phase4 { fill: var(--phase4) }
        .head.crossing { fill: var(--cut) } .head.uncaused { fill: var(--wrong) }
        .event { fill: var(--event); stroke: var(--back); stroke-width: 2 }
        .event.milestone { fill: var(--milestone) } .event.crash { fill: var(--crash) }
        .event.open { fill: var(--open) } .event.zero { fill: var(--zero) } .event.one { fill: var(--one) }
        .event.violation { fill: var(--wrong) }
        polyline.cut { fill: none; stroke: var(--cut); stroke-width: 12; stroke-linejoin: round; opacity: .25 }
        polyline.cut.wrong { stroke: var(--wrong); stroke-dasharray: 10 3 }
        text.cutname { fill: var(--cut); font-size: 12px } text.cutname.wrong { fill: var(--wrong) }
        text.mark { font: 600 12px ui-monospace, monospace; text-anchor: middle }
        """

    /// The forms with their colours written out, since many programs that show pictures know no variables.
    static func resolved(_ style: String) -> String {
        func written(_ value: (Colour) -> String) -> String {
            (greys + meanings).reduce(style) { $0.replacing("var(--\($1.name))", with: value($1)) }
        }
        return written { $0.light } + "\n@media (prefers-color-scheme: dark) {\n" + written { $0.dark } + " }"
    }
}
