/// A position in a diagram, in pixels.
struct DiagramPoint: Equatable {
    var x: Double
    var y: Double

    /// The point at `fraction` of the way to `other`.
    func toward(_ other: DiagramPoint, _ fraction: Double) -> DiagramPoint {
        DiagramPoint(x: x + (other.x - x) * fraction, y: y + (other.y - y) * fraction)
    }

    func distance(to other: DiagramPoint) -> Double {
        let (dx, dy): (Double, Double) = (other.x - x, other.y - y)
        return (dx * dx + dy * dy).squareRoot()
    }

    var text: String { "\(Int(x.rounded())),\(Int(y.rounded()))" }
}

/// A rectangle that may be rotated. It stands for a text or, if it is thin, for a line.
struct DiagramBox {
    var center: DiagramPoint
    var halfWidth: Double
    var halfHeight: Double
    var cosine: Double = 1
    var sine: Double = 0

    /// Two rectangles are disjoint exactly if an axis of one of them separates them.
    func overlaps(_ other: DiagramBox) -> Bool { !separates(other) && !other.separates(self) }

    private func separates(_ other: DiagramBox) -> Bool {
        let (dx, dy): (Double, Double) = (other.center.x - center.x, other.center.y - center.y)
        let along: Double = (cosine * other.cosine + sine * other.sine).magnitude
        let across: Double = (cosine * other.sine - sine * other.cosine).magnitude
        let width: Double = halfWidth + other.halfWidth * along + other.halfHeight * across
        let height: Double = halfHeight + other.halfWidth * across + other.halfHeight * along
        return (dx * cosine + dy * sine).magnitude > width || (dy * cosine - dx * sine).magnitude > height
    }

    func grown(by margin: Double) -> DiagramBox {
        var box: DiagramBox = self
        box.halfWidth += margin
        box.halfHeight += margin
        return box
    }

    /// The segments of a line through `points`.
    static func segments(_ points: [DiagramPoint], halfWidth: Double = 2) -> [DiagramBox] {
        zip(points, points.dropFirst()).filter { $0 != $1 }.map { start, end in
            let length: Double = start.distance(to: end)
            return DiagramBox(
                center: start.toward(end, 0.5), halfWidth: length / 2, halfHeight: halfWidth,
                cosine: (end.x - start.x) / length, sine: (end.y - start.y) / length)
        }
    }

    /// The width of a text in the diagram's monospaced font. East Asian characters and emoji take two cells.
    static func width(of text: String) -> Double {
        7.3 * Double(text.unicodeScalars.reduce(0) { $0 + ($1.value >= 0x2E80 ? 2 : 1) })
    }
}
