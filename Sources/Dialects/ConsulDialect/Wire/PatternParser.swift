/// Reads a regular expression, and makes the steps of its machine.
struct PatternParser {
    private indirect enum Part {
        case step(Pattern.Step)
        case sequence([Part])
        case either([Part])
        case repeated(Part, least: Int, most: Int?, isShort: Bool)
        /// Whose place is asked for.
        case group(Int, Part)
    }

    /// As set by `(?ims)`, up to the end of the group.
    private struct Options {
        var ignoresCase = false
        var hasLines = false
        var dotTakesAll = false
        var isUngreedy: Bool = false
    }

    static let digits: [ClosedRange<UInt32>] = [0x30...0x39]
    static let word: [ClosedRange<UInt32>] = [0x30...0x39, 0x41...0x5A, 0x5F...0x5F, 0x61...0x7A]
    private static let blanks: [ClosedRange<UInt32>] = [0x09...0x0A, 0x0C...0x0D, 0x20...0x20]
    private static let deepest = 100
    private static let mostRepeats = 1000

    private let text: [Unicode.Scalar]
    private var place = 0
    private var options = Options()
    private(set) var groups = 0

    init(_ text: String) { self.text = Array(text.unicodeScalars) }

    mutating func whole() throws(Pattern.Fault) -> [Pattern.Step] {
        let part = try any(0)
        guard place == text.count else { throw fault("unexpected )", String(String.UnicodeScalarView(text))) }
        var steps: [Pattern.Step] = []
        try write(part, to: &steps)
        return steps + [.found]
    }

    private func fault(_ what: String, _ where: String) -> Pattern.Fault {
        Pattern.Fault(text: "error parsing regexp: \(what): `\(`where`)`")
    }

    private func text(from start: Int) -> String {
        String(String.UnicodeScalarView(text[min(start, text.count)...]))
    }

    // MARK: Reading

    private var next: Unicode.Scalar? { place < text.count ? text[place] : nil }

    private mutating func take(_ scalar: Unicode.Scalar) -> Bool {
        guard next == scalar else { return false }
        place += 1
        return true
    }

    private mutating func any(_ depth: Int) throws(Pattern.Fault) -> Part {
        guard depth < Self.deepest else { throw fault("expression nests too deeply", text(from: 0)) }
        var parts = [try sequence(depth)]
        while take("|") { parts.append(try sequence(depth)) }
        return parts.count == 1 ? parts[0] : .either(parts)
    }

    private mutating func sequence(_ depth: Int) throws(Pattern.Fault) -> Part {
        var parts: [Part] = []
        while let scalar = next, scalar != "|", scalar != ")" {
            let start = place
            if try setOptions(until: ")") { continue }
            if var literals: [Part] = quotedLiterals() {
                guard let last: Part = literals.popLast() else { continue }
                parts += literals + [try repeated(last, from: start)]
                continue
            }
            let part = try one(depth)
            parts.append(try repeated(part, from: start))
        }
        return .sequence(parts)
    }

    /// The characters of `\Q...\E`, or nil if none begins here.
    private mutating func quotedLiterals() -> [Part]? {
        guard text[place...].starts(with: ["\\", "Q"]) else { return nil }
        place += 2
        var parts: [Part] = []
        while let scalar: Unicode.Scalar = next {
            place += 1
            if scalar == "\\", take("E") { break }
            parts.append(.step(.take(literal(scalar))))
        }
        return parts
    }

    private mutating func repeated(_ part: Part, from start: Int) throws(Pattern.Fault) -> Part {
        let sign = place
        guard let (least, most) = try repetition() else { return part }
        let isShort = take("?") != options.isUngreedy
        let end = place
        if try repetition() != nil {
            throw fault(
                "invalid nested repetition operator", String(String.UnicodeScalarView(text[sign..<place])))
        }
        place = end
        return .repeated(part, least: least, most: most, isShort: isShort)
    }

    private mutating func repetition() throws(Pattern.Fault) -> (least: Int, most: Int?)? {
        if take("*") { return (0, nil) }
        if take("+") { return (1, nil) }
        if take("?") { return (0, 1) }
        let start = place
        guard take("{"), let least = number() else {
            place = start
            return nil
        }
        var most: Int? = least
        if take(",") { most = number() }
        guard take("}") else {
            place = start
            return nil
        }
        guard least <= Self.mostRepeats, most ?? least <= Self.mostRepeats, most ?? least >= least else {
            throw fault("invalid repeat count", String(String.UnicodeScalarView(text[start..<place])))
        }
        return (least, most)
    }

    private mutating func number() -> Int? {
        var (value, hasDigits) = (0, false)
        while let scalar = next, Self.digits[0].contains(scalar.value) {
            value = min(value * 10 + Int(scalar.value) - 0x30, Self.mostRepeats + 1)
            hasDigits = true
            place += 1
        }
        return hasDigits ? value : nil
    }

    /// `(?i)` and the like, which are no part of what is matched.
    private mutating func setOptions(until end: Unicode.Scalar) throws(Pattern.Fault) -> Bool {
        let start = place
        var (changed, isOn) = (options, true)
        guard take("("), take("?") else {
            place = start
            return false
        }
        while let scalar = next {
            place += 1
            switch scalar {
            case "i": changed.ignoresCase = isOn
            case "m": changed.hasLines = isOn
            case "s": changed.dotTakesAll = isOn
            case "U": changed.isUngreedy = isOn
            case "-": isOn = false
            case end:
                options = changed
                return true
            default:
                place = start
                return false
            }
        }
        throw fault("missing closing )", text(from: 0))
    }

    private mutating func one(_ depth: Int) throws(Pattern.Fault) -> Part {
        let start = place
        let scalar = text[place]
        place += 1
        switch scalar {
        case "(": return try group(depth, from: start)
        case "[": return .step(.take(try characters(from: start)))
        case ".":
            return .step(.take(.init(ranges: options.dotTakesAll ? [] : [0x0A...0x0A], isInverted: true)))
        case "^": return .step(.start(ofLine: options.hasLines))
        case "$": return .step(.end(ofLine: options.hasLines))
        case "*", "+", "?": throw fault("missing argument to repetition operator", String(scalar))
        case "\\":
            if take("b") { return .step(.wordEdge(true)) }
            if take("B") { return .step(.wordEdge(false)) }
            if take("A") { return .step(.start(ofLine: false)) }
            if take("z") { return .step(.end(ofLine: false)) }
            return .step(.take(try escaped(from: start)))
        default: return .step(.take(literal(scalar)))
        }
    }

    private mutating func group(_ depth: Int, from start: Int) throws(Pattern.Fault) -> Part {
        let outer = options
        var number: Int?
        if !take("?") {
            groups += 1
            number = groups
        } else if next == "P" || next == "<" {
            groups += 1
            number = groups
            while let scalar = next, scalar != ">", scalar != ")" { place += 1 }
            guard take(">") else { throw fault("missing closing )", text(from: 0)) }
        } else {
            place = start
            guard try setOptions(until: ":") else {
                throw fault("invalid or unsupported Perl syntax", text(from: start))
            }
        }
        let part = try any(depth + 1)
        guard take(")") else { throw fault("missing closing )", text(from: 0)) }
        options = outer
        return number.map { .group($0, part) } ?? part
    }

    private func literal(_ scalar: Unicode.Scalar) -> Pattern.Characters {
        .init(ranges: [scalar.value...scalar.value], ignoresCase: options.ignoresCase)
    }

    // MARK: Characters

    private mutating func escaped(from start: Int) throws(Pattern.Fault) -> Pattern.Characters {
        guard let scalar = next else { throw fault("trailing backslash at end of expression", "") }
        place += 1
        switch scalar {
        case "d": return .init(ranges: Self.digits)
        case "D": return .init(ranges: Self.digits, isInverted: true)
        case "w": return .init(ranges: Self.word)
        case "W": return .init(ranges: Self.word, isInverted: true)
        case "s": return .init(ranges: Self.blanks)
        case "S": return .init(ranges: Self.blanks, isInverted: true)
        case "t": return literal("\t")
        case "n": return literal("\n")
        case "r": return literal("\r")
        case "f": return literal("\u{0C}")
        case "v": return literal("\u{0B}")
        case "a": return literal("\u{07}")
        case "x":
            if let code = hexadecimal(), let scalar = Unicode.Scalar(code) { return literal(scalar) }
        case "p", "P": return try category(isNegated: scalar == "P", from: start)
        case "0"..."7":
            let digits: ArraySlice<Unicode.Scalar> = text[(place - 1)...].prefix(3).prefix { "0"..."7" ~= $0 }
            // One digit other than 0 would be a backreference, which RE2 does not have.
            guard scalar == "0" || digits.count > 1 else { break }
            place = digits.endIndex
            let code: UInt32 = digits.reduce(0) { $0 * 8 + $1.value - 0x30 }
            return .init(ranges: [code...code], ignoresCase: options.ignoresCase)
        case "_": return literal(scalar)
        case _ where scalar.value < 0x80 && !Self.word.contains { $0.contains(scalar.value) }:
            return literal(scalar)
        default: break
        }
        throw fault("invalid escape sequence", String(String.UnicodeScalarView(text[start..<place])))
    }

    /// The rest of `\pL`, `\p{Lu}` or `\p{^Lu}`.
    private mutating func category(isNegated: Bool, from start: Int) throws(Pattern.Fault)
        -> Pattern.Characters
    {
        let isLong: Bool = take("{")
        let isNegated: Bool = isNegated != (isLong && take("^"))
        let name: ArraySlice<Unicode.Scalar> =
            isLong ? text[place...].prefix { $0 != "}" } : text[place...].prefix(1)
        place = name.endIndex
        guard !isLong || take("}"),
            let found: UnicodeCategories = .named(String(String.UnicodeScalarView(name)))
        else {
            throw fault("unsupported Unicode class", String(String.UnicodeScalarView(text[start..<place])))
        }
        return .init(
            ignoresCase: options.ignoresCase && !isNegated, categories: isNegated ? found.inverted : found)
    }

    /// `7F` or `{10FFFF}`.
    private mutating func hexadecimal() -> UInt32? {
        let isLong = take("{")
        var (value, count): (UInt32, Int) = (0, 0)
        while count < (isLong ? 6 : 2), let digit = next.flatMap({ Character($0).hexDigitValue }) {
            value = value << 4 | UInt32(digit)
            count += 1
            place += 1
        }
        return isLong ? (take("}") && count > 0 ? value : nil) : (count == 2 ? value : nil)
    }

    private static let named: [String: [ClosedRange<UInt32>]] = [
        "alpha": [0x41...0x5A, 0x61...0x7A], "digit": digits, "space": [0x09...0x0D, 0x20...0x20],
        "alnum": [0x30...0x39, 0x41...0x5A, 0x61...0x7A], "lower": [0x61...0x7A], "word": word,
        "upper": [0x41...0x5A], "xdigit": [0x30...0x39, 0x41...0x46, 0x61...0x66],
        "punct": [0x21...0x2F, 0x3A...0x40, 0x5B...0x60, 0x7B...0x7E], "ascii": [0...0x7F],
        "blank": [0x09...0x09, 0x20...0x20], "cntrl": [0...0x1F, 0x7F...0x7F], "graph": [0x21...0x7E],
        "print": [0x20...0x7E],
    ]

    /// The characters of `[:alpha:]` or `[:^alpha:]`, or nil if no such class begins here.
    private mutating func namedClass() throws(Pattern.Fault) -> [ClosedRange<UInt32>]? {
        guard text[place...].starts(with: ["[", ":"]) else { return nil }
        let inner: ArraySlice<Unicode.Scalar> = text[(place + 2)...].prefix { $0 != ":" }
        guard text[inner.endIndex...].starts(with: [":", "]"]) else { return nil }
        let isNegated: Bool = inner.first == "^"
        let name: String = String(String.UnicodeScalarView(inner.dropFirst(isNegated ? 1 : 0)))
        guard let ranges: [ClosedRange<UInt32>] = Self.named[name] else {
            throw fault("invalid character class range", "[:\(name):]")
        }
        place = inner.endIndex + 2
        return isNegated ? Self.others(than: ranges) : ranges
    }

    private mutating func characters(from start: Int) throws(Pattern.Fault) -> Pattern.Characters {
        var found = Pattern.Characters(ignoresCase: options.ignoresCase)
        found.isInverted = take("^")
        var isFirst = true
        while isFirst || next != "]" {
            isFirst = false
            guard let scalar = next else { throw fault("missing closing ]", text(from: start)) }
            if let ranges: [ClosedRange<UInt32>] = try namedClass() {
                found.ranges += ranges
                continue
            }
            let begin = place
            place += 1
            let low = scalar == "\\" ? try escaped(from: begin) : literal(scalar)
            found.categories.formUnion(low.categories)
            guard !low.isInverted else {
                found.ranges += Self.others(than: low.ranges)
                continue
            }
            guard next == "-", place + 1 < text.count, text[place + 1] != "]", low.ranges.count == 1 else {
                found.ranges += low.ranges
                continue
            }
            place += 1
            let end = text[place]
            place += 1
            let high = end == "\\" ? try escaped(from: place - 1) : literal(end)
            guard !high.isInverted, high.ranges.count == 1,
                low.ranges[0].lowerBound <= high.ranges[0].upperBound
            else {
                throw fault(
                    "invalid character class range", String(String.UnicodeScalarView(text[begin..<place])))
            }
            found.ranges.append(low.ranges[0].lowerBound...high.ranges[0].upperBound)
        }
        place += 1
        return found
    }

    /// - Parameter ranges: in order.
    private static func others(than ranges: [ClosedRange<UInt32>]) -> [ClosedRange<UInt32>] {
        var (found, next): ([ClosedRange<UInt32>], UInt32) = ([], 0)
        for range in ranges {
            if range.lowerBound > next { found.append(next...range.lowerBound - 1) }
            next = range.upperBound + 1
        }
        return found + [next...0x10FFFF]
    }

    // MARK: Writing

    private func write(_ part: Part, to steps: inout [Pattern.Step]) throws(Pattern.Fault) {
        guard steps.count < Pattern.mostSteps else { throw fault("expression too large", text(from: 0)) }
        switch part {
        case .step(let step): steps.append(step)
        case .sequence(let parts): for part in parts { try write(part, to: &steps) }
        case .either(let parts):
            var ends: [Int] = []
            for (number, part) in parts.enumerated() {
                let fork = steps.count
                if number < parts.count - 1 { steps.append(.fork(0, 0)) }
                try write(part, to: &steps)
                guard number < parts.count - 1 else { break }
                ends.append(steps.count)
                steps.append(.fork(0, 0))
                steps[fork] = .fork(fork + 1, steps.count)
            }
            for end in ends { steps[end] = .fork(steps.count, steps.count) }
        case .group(let number, let part):
            steps.append(.note(2 * number))
            try write(part, to: &steps)
            steps.append(.note(2 * number + 1))
        case .repeated(let part, let least, let most, let isShort):
            // What is tried first counts.
            func fork(_ on: Int, _ out: Int) -> Pattern.Step { isShort ? .fork(out, on) : .fork(on, out) }
            var start = steps.count
            for _ in 0..<least {
                start = steps.count
                try write(part, to: &steps)
                // What takes nothing does so once as well as a million times.
                if steps.count == start { break }
            }
            guard let most else {
                guard least == 0 else { return steps.append(fork(start, steps.count + 1)) }
                steps.append(.fork(0, 0))
                try write(part, to: &steps)
                steps.append(.fork(start, start))
                steps[start] = fork(start + 1, steps.count)
                return
            }
            var forks: [Int] = []
            for _ in least..<max(least, most) {
                forks.append(steps.count)
                steps.append(.fork(0, 0))
                try write(part, to: &steps)
            }
            for place in forks { steps[place] = fork(place + 1, steps.count) }
        }
    }
}
