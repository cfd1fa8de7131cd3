/// A line with a vector timestamp, and before it the name of one of the processes that the timestamp counts.
struct StampedLine {
    let process: String
    let clock: WrittenClock
    /// What stands around the timestamp, without blanks at the ends.
    let before: String
    let after: String

    /// As ShiVector writes it: `anna {"anna":2}`.
    var isBare: Bool { before == process && after.isEmpty }
    /// Perhaps behind other words, such as a time.
    var endsLine: Bool { after.isEmpty && before.hasSuffix(process) }

    /// Nil for any other line. Braces within braces are not looked into: that is an object of something else.
    init?(_ line: SavedText.Line) {
        let bytes = Array(line.text.utf8)
        var from = 0
        while let start = bytes[from...].firstIndex(of: UInt8(ascii: "{")) {
            guard let end = Self.end(ofBraceAt: start, in: bytes) else { return nil }
            from = end
            guard let clock = WrittenClock(String(decoding: bytes[start..<end], as: UTF8.self)) else {
                continue
            }
            let before = String(trimming: bytes[..<start])
            guard
                let process = clock.names(before)
                    ? before : Self.process(of: clock, namedLastIn: bytes[..<start])
            else { continue }
            (self.process, self.clock, self.before, after) = (
                process, clock, before, String(trimming: bytes[end...])
            )
            return
        }
        return nil
    }

    private static func end(ofBraceAt start: Int, in bytes: [UInt8]) -> Int? {
        var depth = 0
        for place in start..<bytes.count {
            if bytes[place] == UInt8(ascii: "{") { depth += 1 }
            if bytes[place] == UInt8(ascii: "}") { depth -= 1 }
            if depth == 0 { return place + 1 }
        }
        return nil
    }

    /// As a whole word; of two that end at one place, the longer.
    private static func process(of clock: WrittenClock, namedLastIn bytes: ArraySlice<UInt8>) -> String? {
        func isInWord(_ place: Int) -> Bool {
            guard bytes.indices.contains(place) else { return false }
            let character = Character(Unicode.Scalar(bytes[place]))
            return !character.isASCII || character.isLetter || character.isNumber || character == "_"
                || character == "-"
        }
        let names = clock.entries.map(\.process).filter { !$0.isEmpty }.sorted {
            $0.utf8.count > $1.utf8.count
        }
        for end in bytes.indices.reversed() where !isInWord(end + 1) {
            for name in names where name.utf8.last == bytes[end] {
                let start = end + 1 - name.utf8.count
                if start >= 0, bytes[start...end].elementsEqual(name.utf8), !isInWord(start - 1) {
                    return name
                }
            }
        }
        return nil
    }
}
