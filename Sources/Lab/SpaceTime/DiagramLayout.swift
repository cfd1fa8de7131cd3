/// The positions of events, messages and cuts in a picture. Each process has a line, and time runs to the right.
struct DiagramLayout {
    /// A message as it is drawn. Copies that never arrive share one short arrow.
    struct Arrow {
        let message: Int
        let points: [DiagramPoint]
        var label: String
    }

    let run: SpaceTimeRun
    /// Where the lines begin, after the longest name.
    let left: Double
    /// Where cuts begin.
    let top: Double
    /// For each event, the lines of text beside it.
    let captions: [[String]]
    let isSpread: Bool
    private let margin: Double
    private let lane: Double
    private var columns: [Double] = []
    private(set) var arrows: [Arrow] = []
    private(set) var right: Double = 0

    /// - Parameter scale: values above 1 spread the diagram, which leaves more space for labels.
    init(run: SpaceTimeRun, isNumbered: Bool, scale: Double) {
        self.run = run
        isSpread = scale > 1
        var captions: [[String]] = run.events.indices.map { isNumbered ? ["\($0 + 1)"] : [] }
        for mark in run.notes.marks where captions.indices.contains(mark.event) {
            captions[mark.event].append(mark.text)
        }
        self.captions = captions
        let rows: Double = Double(captions.map(\.count).max() ?? 0)
        left = 28 + max(20, 1.15 * (run.processes.map(DiagramBox.width).max() ?? 0))
        top = (run.command == nil ? 36 : 54) + 15 * Double(min(run.cuts.count, 3))
        margin = max(42, 14 * rows + 14)
        lane = (76 + 12 * rows) * (scale > 3 ? scale / 1.5 : min(scale, 1.6))
        placeEvents(scale: scale)
        placeArrows()
    }

    func y(process: Int) -> Double { top + margin + Double(process) * lane }
    var bottom: Double { y(process: run.processes.count - 1) + margin }

    func point(event: Int) -> DiagramPoint {
        DiagramPoint(x: columns[event], y: y(process: run.events[event].process))
    }

    /// Events keep the order of the run, and are as close as their captions and messages allow.
    private mutating func placeEvents(scale: Double) {
        var ends: [Double] = run.processes.map { _ in left }
        for (index, event) in run.events.enumerated() {
            let half: Double = max(
                20 * scale, (captions[index].map(DiagramBox.width).max() ?? 0) / 2 + 8 * scale * scale)
            var x: Double = max(
                ends[event.process] + half, (columns.last ?? 0) + (run.notes.isSequential ? 40 : 8) * scale)
            for number in event.received where run.messages[number].sentBy < index {
                let message: SpaceTimeRun.Message = run.messages[number]
                let loop: Double = min(200, DiagramBox.width(of: message.label) + 36)
                x = max(x, columns[message.sentBy] + (message.from == message.to ? loop : 46 * scale))
            }
            x = stride(from: x, through: x + 120, by: 6).first { !passesOtherEvent(index, at: $0) } ?? x
            columns.append(x)
            ends[event.process] = x + half
        }
        // A short run is stretched to the width of a page.
        let length: Double = max(1, (ends.max() ?? left) - left)
        let stretch: Double = max(1, min(2.4, 600 / length))
        columns = columns.map { [left] in left + ($0 - left) * stretch }
        right = left + length * stretch + 40
    }

    /// Whether an arrow to an event at `x` would seem to end at one of the events just before it.
    private func passesOtherEvent(_ index: Int, at x: Double) -> Bool {
        for number in run.events[index].received where run.messages[number].sentBy < index {
            let message: SpaceTimeRun.Message = run.messages[number]
            let start: Double = columns[message.sentBy]
            for other in max(message.sentBy, index - 40)..<index {
                let part: Double =
                    Double(run.events[other].process - message.from) / Double(message.to - message.from)
                let clearance: Double = captions[other].count > 1 ? 26 : 17
                if part > 0, part < 1, (start + (x - start) * part - columns[other]).magnitude < clearance {
                    return true
                }
            }
        }
        return false
    }

    private mutating func placeArrows() {
        var loops: [Int] = run.processes.map { _ in 0 }
        var stubs: [[Int]] = run.events.map { _ in [] }
        for (number, message) in run.messages.enumerated() {
            let start: DiagramPoint = point(event: message.sentBy)
            if let end = message.receivedBy.map(point(event:)) {
                // Successive loops alternate in height, so that they can be told apart.
                if message.from == message.to { loops[message.from] += 1 }
                let rise: Double = loops[message.from] % 2 == 1 ? 36 : 20
                let loop: [DiagramPoint] = [
                    DiagramPoint(x: start.x + 12, y: start.y - rise),
                    DiagramPoint(x: end.x - 12, y: end.y - rise),
                ]
                let points: [DiagramPoint] = [start] + (message.from == message.to ? loop : []) + [end]
                arrows.append(Arrow(message: number, points: points, label: message.label))
                continue
            }
            let isDown: Bool = message.to > message.from
            let siblings: [Int] = stubs[message.sentBy].filter {
                (arrows[$0].points[1].y > start.y) == isDown
            }
            var place: Int = arrows.count
            if let same = siblings.first(where: { run.messages[arrows[$0].message].label == message.label }) {
                arrows[same].label += ",\(run.processes[message.to])"
                place = same
            } else {
                let rise: Double = max(12, 34 - 17 * Double(siblings.count))
                let end = DiagramPoint(x: start.x + 48, y: start.y + (isDown ? rise : -rise))
                let label: String =
                    "\(message.label)\(message.label.isEmpty ? "" : " ")to \(run.processes[message.to])"
                stubs[message.sentBy].append(place)
                arrows.append(Arrow(message: number, points: [start, end], label: label))
            }
            right = max(right, start.x + 70 + min(400, DiagramBox.width(of: arrows[place].label)))
        }
    }

    /// A cut crosses each process's line just after the last event that it includes.
    func points(of cut: SpaceTimeRun.Cut) -> [DiagramPoint] {
        var crossings: [Double] = run.processes.map { _ in left + 4 }
        var remaining: [Int] = cut.events
        for (index, event) in run.events.enumerated() where remaining[event.process] > 0 {
            remaining[event.process] -= 1
            crossings[event.process] = columns[index] + 18
        }
        return crossings.enumerated().flatMap { process, x -> [DiagramPoint] in
            [
                DiagramPoint(x: x, y: process == 0 ? top : y(process: process) - 12),
                DiagramPoint(x: x, y: process == crossings.count - 1 ? bottom - 8 : y(process: process) + 12),
            ]
        }
    }
}
