/// What was read and is not in the diagram, or not as it was written. Each kind is said of its first few
/// lines and counted for the rest, so that a process without a journal does not fill the screen.
struct Remarks {
    enum Kind: CaseIterable {
        case passedOver, unknownMember, unknownReceiver, unknownMessage, notAddressed, snapshot, missingEvents
    }

    private static let shown = 3

    private var all: [(kind: Kind, sentence: String)] = []

    mutating func add(_ kind: Kind, at origin: Origin, _ sentence: String) {
        all.append((kind, "\(origin): \(sentence)"))
    }

    var sentences: [String] {
        Kind.allCases.flatMap { kind in
            let sentences = all.filter { $0.kind == kind }.map(\.sentence)
            guard sentences.count > Self.shown + 1 else { return sentences }
            return sentences.prefix(Self.shown) + ["and \(sentences.count - Self.shown) more like these"]
        }
    }
}
