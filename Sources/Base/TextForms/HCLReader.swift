/// Reads HCL, in which Consul's users write rules and settings, as the JSON that it stands for. A text that begins with a brace is
/// JSON itself.
///
///     key "a/" { policy = "read" }   ─►   {"key": {"a/": {"policy": "read"}}}
///
/// Blocks of one name stay apart, as members of one name.
///
/// The reader works on Unicode scalars, and only a line feed ends a line, as in HashiCorp's parser. Otherwise
/// another line separator or a combining mark could move the end of a comment, a string or a heredoc, and a
/// policy would grant something other than what its reviewer sees.
public struct HCLReader {
    public struct Fault: Error, CustomStringConvertible, Equatable {
        public let description: String
    }

    private static let deepest = 100

    private let characters: [Unicode.Scalar]
    private var place = 0
    /// Set after a `${` without its `}`, so that the rest of the input is searched only once.
    private var hasOpenInterpolation: Bool = false

    /// - Parameter isPolicy: Consul accepts trailing commas in the JSON of a policy, but not in that of a configuration.
    public static func value(in text: String, isPolicy: Bool = false) throws(Fault) -> JSONValue {
        if text.unicodeScalars.first(where: { !$0.properties.isWhitespace }) == "{" {
            do { return try JSONReader.value(in: Array(text.utf8), allowsTrailingCommas: isPolicy) } catch {
                throw Fault(description: error.description)
            }
        }
        var reader = HCLReader(characters: Array(text.unicodeScalars))
        return .members(try reader.members(until: nil, depth: 0))
    }

    private init(characters: [Unicode.Scalar]) { self.characters = characters }

    private var next: Unicode.Scalar? { place < characters.count ? characters[place] : nil }

    /// - Parameter beyond: how far behind the next character it is.
    private func fault(_ what: String, beyond: Int = 0) -> Fault {
        let before = characters[..<min(place, characters.count)]
        let line = before.count { $0 == "\n" } + 1
        let column = place - (before.lastIndex(of: "\n") ?? -1) + beyond
        return Fault(description: "At \(line):\(column): \(what)")
    }

    private func skipLine() -> Int { characters[place...].firstIndex(of: "\n") ?? characters.count }

    private func text(_ range: Range<Int>) -> String { String(String.UnicodeScalarView(characters[range])) }

    private mutating func skipBlanks() throws(Fault) {
        while let next {
            let following = place + 1 < characters.count ? characters[place + 1] : nil
            if next.properties.isWhitespace {
                place += 1
            } else if next == "#" || next == "/" && following == "/" {
                place = skipLine()
            } else if next == "/", following == "*" {
                let start = place
                place += 2
                while place + 1 < characters.count, characters[place] != "*" || characters[place + 1] != "/" {
                    place += 1
                }
                guard place + 1 < characters.count else {
                    place = start
                    throw fault("comment not terminated")
                }
                place += 2
            } else {
                return
            }
        }
    }

    private mutating func members(until end: Unicode.Scalar?, depth: Int) throws(Fault) -> [JSONValue.Member]
    {
        guard depth < Self.deepest else { throw fault("the input is nested too deeply") }
        var members: [JSONValue.Member] = []
        while true {
            try skipBlanks()
            guard let next else {
                guard end == nil else {
                    throw fault("object expected closing RBRACE got: EOF", beyond: 1)
                }
                return members
            }
            if next == end {
                place += 1
                return members
            }
            members.append(try member(depth))
            try skipBlanks()
            if self.next == "," { place += 1 }
        }
    }

    /// A name with a value, or with further names and a block.
    private mutating func member(_ depth: Int) throws(Fault) -> JSONValue.Member {
        var names = [try name()]
        while true {
            try skipBlanks()
            switch next {
            case "=", ":":
                guard names.count == 1 else { throw fault("nested object expected: LBRACE got: ASSIGN") }
                place += 1
                return .init(name: names[0], value: try value(depth + 1))
            case "{":
                place += 1
                var value = JSONValue.members(try members(until: "}", depth: depth + 1))
                for name in names.dropFirst().reversed() {
                    value = .members([.init(name: name, value: value)])
                }
                return .init(name: names[0], value: value)
            case nil: throw fault("key '\(names[0])' expected start of object ('{') or assignment ('=')")
            default:
                guard names.count < Self.deepest else { throw fault("the input is nested too deeply") }
                names.append(try name())
            }
        }
    }

    private static func isOfName(_ scalar: Unicode.Scalar) -> Bool {
        let properties = scalar.properties
        return properties.isAlphabetic || properties.numericType != nil || properties.isGraphemeExtend
            || "_-.".unicodeScalars.contains(scalar)
    }

    private mutating func name() throws(Fault) -> String {
        if next == "\"" { return try quoted() }
        let start = place
        while let next, Self.isOfName(next) { place += 1 }
        guard place > start else { throw fault("illegal character") }
        return text(start..<place)
    }

    private mutating func value(_ depth: Int) throws(Fault) -> JSONValue {
        guard depth < Self.deepest else { throw fault("the input is nested too deeply") }
        try skipBlanks()
        switch next {
        case "\"": return .text(try quoted())
        case "{":
            place += 1
            return .members(try members(until: "}", depth: depth))
        case "[":
            place += 1
            var elements: [JSONValue] = []
            while true {
                try skipBlanks()
                if next == "]" {
                    place += 1
                    return .list(elements)
                }
                guard next != nil else { throw fault("list expected closing RBRACK got: EOF") }
                elements.append(try value(depth + 1))
                try skipBlanks()
                if next == "," { place += 1 }
            }
        case "<": return .text(try document())
        default:
            let start = place
            while let next, Self.isOfName(next) || next == "+" { place += 1 }
            let word = text(start..<place)
            switch word {
            case "true": return .flag(true)
            case "false": return .flag(false)
            default:
                guard Double(word) != nil else {
                    place = start
                    throw fault("Unknown token: \(word.isEmpty ? next.map { "\($0)" } ?? "EOF" : word)")
                }
                return .number(word)
            }
        }
    }

    private mutating func quoted() throws(Fault) -> String {
        let start = place
        place += 1
        var bytes: [UInt8] = []
        while let next, next != "\"", next != "\n" {
            if let end: Int = endOfInterpolation() {
                bytes += text(place..<end).utf8
                place = end
                continue
            }
            place += 1
            guard next == "\\", self.next != nil else {
                bytes += next.utf8
                continue
            }
            guard let (decoded, length) = GoEscape.decode(characters[place...]) else {
                throw fault("illegal char escape", beyond: 1)
            }
            bytes += decoded
            place += length
        }
        guard next == "\"" else {
            place = start
            throw fault("literal not terminated")
        }
        guard let text: String = String(validating: bytes, as: UTF8.self) else {
            throw fault("the string is not valid UTF-8")
        }
        place += 1
        return text
    }

    /// The position after a `${...}` that begins here. Quotes and backslashes have no meaning inside it.
    private mutating func endOfInterpolation() -> Int? {
        guard next == "$", !hasOpenInterpolation, characters[(place + 1)...].first == "{" else { return nil }
        var depth: Int = 0
        for position: Int in (place + 1)..<characters.count {
            depth += characters[position] == "{" ? 1 : characters[position] == "}" ? -1 : 0
            if depth == 0 { return position + 1 }
        }
        hasOpenInterpolation = true
        return nil
    }

    /// `<<END`, and lines until one that is `END`; after `<<-` what all lines begin with is left out.
    private mutating func document() throws(Fault) -> String {
        guard characters[place...].starts(with: "<<".unicodeScalars) else { throw fault("illegal character") }
        place += 2
        let isIndented = next == "-"
        if isIndented { place += 1 }
        let end = characters[place..<skipLine()].withoutSurroundingBlanks
        guard !end.isEmpty else { throw fault("heredoc anchor expected") }
        var lines: [ArraySlice<Unicode.Scalar>] = []
        while place < characters.count {
            place = skipLine() + 1
            guard place < characters.count else { break }
            let line = characters[place..<skipLine()]
            if line.withoutSurroundingBlanks == end {
                place = skipLine()
                let blanks =
                    isIndented ? lines.map { $0.prefix { $0 == " " || $0 == "\t" }.count }.min() ?? 0 : 0
                return String(String.UnicodeScalarView(lines.flatMap { $0.dropFirst(blanks) + ["\n"] }))
            }
            lines.append(line.last == "\r" ? line.dropLast() : line)
        }
        throw fault("heredoc not terminated")
    }
}

extension ArraySlice<Unicode.Scalar> {
    fileprivate var withoutSurroundingBlanks: Self {
        func isVisible(_ scalar: Unicode.Scalar) -> Bool { scalar != " " && scalar != "\t" && scalar != "\r" }
        guard let start = firstIndex(where: isVisible), let end = lastIndex(where: isVisible) else {
            return []
        }
        return self[start...end]
    }
}
