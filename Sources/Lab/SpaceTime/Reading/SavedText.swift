/// Where something is written.
struct Origin: Hashable, CustomStringConvertible {
    let file: String
    /// Counted from 1.
    let line: Int

    var description: String { "\(file), line \(line)" }

    /// As it is named in a sentence about `other`.
    func named(from other: Origin) -> String { file == other.file ? "line \(line)" : description }

    /// The end of a sentence that says that what stands here stood there already.
    func repeating(_ first: Origin) -> String {
        first == self ? "so it is there twice" : "as in \(first.named(from: self))"
    }
}

/// The lines of a file, whichever system and editor have saved it.
struct SavedText {
    struct Line {
        let origin: Origin
        /// Without its end.
        let text: String

        var isBlank: Bool { text.utf8.allSatisfy(\.isBlank) }
        var trimmed: String { String(trimming: text.utf8) }
        /// For a message.
        var quoted: String { "\"\(trimmed.prefix(60))\(trimmed.count > 60 ? "…" : "")\"" }
    }

    let name: String
    /// The empty ones too.
    let lines: [Line]

    init(_ text: String, named name: String) {
        let bytes = Array(text.utf8)
        let end: UInt8 = bytes.contains(0x0A) ? 0x0A : 0x0D
        self.name = name
        lines = bytes.split(separator: end, omittingEmptySubsequences: false).enumerated().map {
            index, line in
            var line = line
            while line.last == 0x0D { line.removeLast() }
            return Line(
                origin: Origin(file: name, line: index + 1), text: String(decoding: line, as: UTF8.self))
        }
    }
}

extension UInt8 {
    var isBlank: Bool { self == 0x20 || self == 0x09 }
}

extension String {
    /// Without blanks at both ends.
    init(trimming bytes: some BidirectionalCollection<UInt8>) {
        var rest = bytes.drop(while: \.isBlank)
        while rest.last?.isBlank == true { rest.removeLast() }
        self.init(decoding: rest, as: UTF8.self)
    }
}
