/// Places each label on its own arrow, where it touches no other arrow and no other text.
struct LabelPlacement {
    /// The search compares all pairs of arrows, so larger diagrams have labels only as tooltips.
    static let arrowLimit: Int = 400

    let layout: DiagramLayout
    /// For each event, the box of its caption.
    private(set) var captions: [DiagramBox] = []
    /// For each arrow, the box and the lines of its label, or nil if there is no free position.
    private(set) var labels: [(box: DiagramBox, rows: [String])?]
    /// The arrows whose label has no free position.
    private(set) var unplaced: [Int] = []
    /// By event, the line to a caption that had to move away from it.
    private(set) var leaders: [[DiagramPoint]?]
    /// The number of captions without a free position.
    private var crossed: Int = 0

    private var defects: Int { unplaced.count + 100 * crossed }

    /// Spreads a small diagram until all of its labels fit.
    static func best(for run: SpaceTimeRun, isNumbered: Bool) -> LabelPlacement {
        let isSmall: Bool = run.messages.count <= 60
        var best = LabelPlacement(DiagramLayout(run: run, isNumbered: isNumbered, scale: isSmall ? 1 : 2.5))
        for scale: Double in [1.2, 1.4, 1.7, 2.2, 3, 3.5, 4.5]
        where isSmall && (scale > 3 ? best.crossed : best.defects) > 0 {
            let next = LabelPlacement(DiagramLayout(run: run, isNumbered: isNumbered, scale: scale))
            if next.defects < best.defects { best = next }
        }
        return best
    }

    private init(_ layout: DiagramLayout) {
        self.layout = layout
        leaders = layout.captions.map { _ in nil }
        labels = layout.arrows.map { _ in nil }
        guard layout.arrows.count <= Self.arrowLimit, layout.captions.count <= 2 * Self.arrowLimit else {
            captions = layout.captions.indices.map { positions(ofCaption: $0)[0] }
            return
        }
        let lines: [[DiagramBox]] = layout.arrows.map { DiagramBox.segments($0.points) }
        let cuts: [DiagramBox] = layout.run.cuts.flatMap { DiagramBox.segments(layout.points(of: $0)) }
        let heads: [DiagramBox] = zip(layout.arrows, lines).compactMap { arrow, segments in
            guard var head = segments.last, let end = arrow.points.last else { return nil }
            let back: Double = layout.run.messages[arrow.message].receivedBy == nil ? 9 : 16
            head.center = DiagramPoint(x: end.x - back * head.cosine, y: end.y - back * head.sine)
            (head.halfWidth, head.halfHeight) = (3, 5)
            return head
        }
        var taken: [DiagramBox] = placeCaptions(avoiding: lines.flatMap { $0 } + heads + cuts)
        taken += heads
        taken += layout.captions.indices.map {
            DiagramBox(center: layout.point(event: $0), halfWidth: 13, halfHeight: 12)
        }
        let lanes: [DiagramBox] = layout.run.processes.indices.map {
            DiagramBox(
                center: DiagramPoint(x: 0, y: layout.y(process: $0)), halfWidth: layout.right, halfHeight: 18)
        }
        for (index, arrow) in layout.arrows.enumerated() where !arrow.label.isEmpty && !lines[index].isEmpty {
            let line: DiagramBox = lines[index][lines[index].count / 2]
            let reach: DiagramBox = line.grown(by: DiagramBox.width(of: arrow.label) + 20)
            var near: [DiagramBox] = taken.filter(reach.overlaps)
            for other in lines.indices where other != index { near += lines[other].filter(reach.overlaps) }
            // A label covers a cut or comes close to a process's line only if it has no other position.
            let wrappings: [[String]] = Self.wrappings(of: arrow.label)
            search: for obstacles in [
                lanes + near.map { $0.grown(by: 6) } + cuts, near + lanes.map { $0.grown(by: -15) }, near,
            ] {
                for rows in layout.isSpread && arrow.label.count > 12 ? wrappings.reversed() : wrappings {
                    let candidates: [DiagramBox] = positions(ofLabel: rows, of: arrow, on: line)
                    guard let box = candidates.first(where: { !obstacles.contains(where: $0.overlaps) })
                    else { continue }
                    labels[index] = (box, rows)
                    taken.append(box.grown(by: 2))
                    break search
                }
            }
            if labels[index] == nil { unplaced.append(index) }
        }
        // Spreading a diagram beyond the width of a page makes its text too small, so copies then share a label.
        if layout.right > 800 || layout.run.notes.multicastCopies > 8 {
            unplaced = unplaced.filter { !hasLabeledCopy(layout.arrows[$0]) }
        }
    }

    private func hasLabeledCopy(_ arrow: DiagramLayout.Arrow) -> Bool {
        if let multicast = layout.run.notes.multicast(of: arrow.message),
            layout.run.messages[arrow.message].receivedBy != nil
        {
            return zip(layout.arrows, labels).contains {
                layout.run.notes.multicast(of: $0.message) == multicast && $1 != nil
            }
        }
        let siblings: [Int] = layout.arrows.indices.filter { layout.arrows[$0].points[0] == arrow.points[0] }
        return siblings.allSatisfy { layout.arrows[$0].label == arrow.label }
            && siblings.contains { labels[$0] != nil }
    }

    /// The label on one line and, if it has a space or a parenthesis, on two lines of similar length.
    private static func wrappings(of label: String) -> [[String]] {
        let characters = [Character](label)
        let breaks: [Int] = characters.indices.dropFirst().filter {
            characters[$0] == " " || characters[$0] == "("
        }
        guard let middle = breaks.min(by: { abs(2 * $0 - characters.count) < abs(2 * $1 - characters.count) })
        else { return [[label]] }
        return [[label], [String(characters[..<middle]), String(characters[middle...].drop { $0 == " " })]]
    }

    /// Returns the boxes that the captions take.
    private mutating func placeCaptions(avoiding lines: [DiagramBox]) -> [DiagramBox] {
        var taken: [DiagramBox] = []
        var crowded: [Int] = []
        func obstacles(_ boxes: [DiagramBox], around event: Int) -> [DiagramBox] {
            boxes.filter(
                DiagramBox(
                    center: layout.point(event: event), halfWidth: 2 * captions[event].halfWidth + 70,
                    halfHeight: 2 * captions[event].halfHeight + 80
                ).overlaps)
        }
        for event in layout.captions.indices {
            let candidates: [DiagramBox] = positions(ofCaption: event)
            captions.append(candidates[0])
            guard !layout.captions[event].isEmpty else { continue }
            let near: [DiagramBox] = obstacles(lines + taken, around: event)
            if let free = candidates.first(where: { !near.contains(where: $0.overlaps) }) {
                captions[event] = free
                taken.append(free.grown(by: 3))
            } else {
                crowded.append(event)
            }
        }
        for event in crowded {
            let (near, texts): ([DiagramBox], [DiagramBox]) = (
                obstacles(lines + taken, around: event), obstacles(taken, around: event)
            )
            let free: (box: DiagramBox, leader: [DiagramPoint])? = distantPositions(ofCaption: event).first {
                box, leader in
                !near.contains(where: box.overlaps)
                    && !texts.contains(where: DiagramBox.segments(leader, halfWidth: 0)[0].overlaps)
            }
            if let free {
                (captions[event], leaders[event]) = (free.box, free.leader)
                taken += DiagramBox.segments(free.leader)
            } else {
                crossed += 1
                captions[event] =
                    positions(ofCaption: event).first { !texts.contains(where: $0.overlaps) }
                    ?? captions[event]
            }
            taken.append(captions[event].grown(by: 3))
        }
        return taken
    }

    /// The positions between the neighboring timelines, nearest first, each with a line from the event.
    private func distantPositions(ofCaption event: Int) -> [(box: DiagramBox, leader: [DiagramPoint])] {
        let point: DiagramPoint = layout.point(event: event)
        var box: DiagramBox = captions[event]
        var found: [(box: DiagramBox, leader: [DiagramPoint])] = []
        let space: Double = layout.y(process: 1) - layout.y(process: 0) - 2 * box.halfHeight - 12
        for gap in stride(from: 12, through: min(72, space), by: 6) {
            for shift in stride(from: -box.halfWidth - 56, through: box.halfWidth + 56, by: 8) {
                for side: Double in [-1, 1] {
                    box.center = DiagramPoint(x: point.x + shift, y: point.y + side * (gap + box.halfHeight))
                    guard box.center.x - box.halfWidth > layout.left,
                        box.center.x + box.halfWidth < layout.right,
                        box.center.y - box.halfHeight > layout.top,
                        box.center.y + box.halfHeight < layout.bottom
                    else { continue }
                    let x: Double = min(
                        max(point.x, box.center.x - box.halfWidth / 2), box.center.x + box.halfWidth / 2)
                    found.append((box, [point, DiagramPoint(x: x, y: point.y + side * (gap - 2))]))
                }
            }
        }
        return found.sorted { point.distance(to: $0.leader[1]) < point.distance(to: $1.leader[1]) }
    }

    /// The positions above and below an event, best first.
    private func positions(ofCaption event: Int) -> [DiagramBox] {
        let point: DiagramPoint = layout.point(event: event)
        let halfWidth: Double = (layout.captions[event].map(DiagramBox.width).max() ?? 0) / 2
        let halfHeight: Double = 7 * Double(layout.captions[event].count)
        let side: Double = 2 * layout.run.events[event].process < layout.run.processes.count ? -1 : 1
        var boxes: [DiagramBox] = []
        for shift: Double in [0, -0.5, 0.5, -0.75, 0.75, -1, 1] where point.x + (shift - 1) * halfWidth > 8 {
            for direction: Double in [side, -side] where point.x + (shift + 1) * halfWidth < layout.right {
                let center = DiagramPoint(
                    x: point.x + shift * (halfWidth + 2), y: point.y + direction * (halfHeight + 10))
                boxes.append(DiagramBox(center: center, halfWidth: halfWidth, halfHeight: halfHeight))
            }
        }
        return boxes
    }

    /// The positions on an arrow, best first: centered, shifted sideways, then rotated; the middle before the ends.
    private func positions(ofLabel rows: [String], of arrow: DiagramLayout.Arrow, on line: DiagramBox)
        -> [DiagramBox]
    {
        let half: Double = (rows.map(DiagramBox.width).max() ?? 0) / 2 + 2
        let halfHeight: Double = 1 + 6.5 * Double(rows.count)
        var (centered, shifted, rotated): ([DiagramBox], [DiagramBox], [DiagramBox]) = ([], [], [])
        func box(_ x: Double, _ y: Double) -> DiagramBox {
            DiagramBox(center: DiagramPoint(x: x, y: y), halfWidth: half, halfHeight: halfHeight)
        }
        if layout.run.messages[arrow.message].receivedBy == nil {
            let side: Double = (line.sine > 0 ? 1 : -1) * (halfHeight + 2)
            let offsets: [(Double, Double)] = [
                (half + 2, 0), (half, -side), (half, side), (0, side), (-half, side),
            ]
            centered = offsets.map { box(arrow.points[1].x + $0, arrow.points[1].y + $1) }
        } else {
            for step in 1...45 {
                let offset: Double = Double(step / 2) * (step % 2 == 0 ? 0.04 : -0.04) * line.halfWidth
                let (x, y): (Double, Double) = (
                    line.center.x + offset * line.cosine, line.center.y + offset * line.sine
                )
                var turned: DiagramBox = box(x, y)
                centered.append(turned)
                if half > 16 { shifted += [box(x + half - 10, y), box(x - half + 10, y)] }
                (turned.cosine, turned.sine) = (line.cosine, line.sine)
                if offset.magnitude + half + 16 < line.halfWidth { rotated.append(turned) }
            }
        }
        return (centered + shifted).filter {
            $0.center.x - half > layout.left - 10 && $0.center.x + half < layout.right
        } + rotated
    }
}
