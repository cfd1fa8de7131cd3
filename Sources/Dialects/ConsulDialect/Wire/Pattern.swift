/// A regular expression as Go reads it (RE2's syntax without Unicode script classes), matched in a time that grows with pattern and text
/// alone: any client may write one.
struct Pattern: Sendable {
    struct Fault: Error, Equatable {
        /// In the words of Go's parser.
        let text: String
    }

    /// One step of the machine that the expression is. A thread of it stands at a step; all threads go through the text together.
    enum Step: Sendable {
        case take(Characters)
        /// Goes on at both, and the first counts where both come to an end.
        case fork(Int, Int)
        /// Notes where the thread is.
        case note(Int)
        case start(ofLine: Bool)
        case end(ofLine: Bool)
        case wordEdge(Bool)
        case found
    }

    /// Some characters, or all others.
    struct Characters: Sendable {
        var ranges: [ClosedRange<UInt32>] = []
        var isInverted = false
        var ignoresCase = false
        var categories: UnicodeCategories = []

        fileprivate func has(_ forms: CaseForms) -> Bool {
            for range in ranges
            where range.contains(forms.exact)
                || ignoresCase && (range.contains(forms.lower) || range.contains(forms.upper))
            {
                return !isInverted
            }
            guard !categories.isEmpty else { return isInverted }
            let isListed: Bool =
                categories.has(forms.exact)
                || ignoresCase && (categories.has(forms.lower) || categories.has(forms.upper))
            return isListed != isInverted
        }
    }

    /// A character of the text in both letter cases. It is computed once for all threads.
    fileprivate struct CaseForms {
        let exact: UInt32
        private(set) var lower: UInt32
        private(set) var upper: UInt32

        init(_ scalar: Unicode.Scalar) {
            (exact, lower, upper) = (scalar.value, scalar.value, scalar.value)
            if scalar.isASCII {
                if exact | 0x20 >= 0x61, exact | 0x20 <= 0x7A {
                    (lower, upper) = (exact | 0x20, exact & ~0x20)
                }
                return
            }
            func single(_ mapping: String) -> UInt32? {
                mapping.unicodeScalars.count == 1 ? mapping.unicodeScalars.first?.value : nil
            }
            lower = single(scalar.properties.lowercaseMapping) ?? lower
            upper = single(scalar.properties.uppercaseMapping) ?? upper
        }
    }

    static let mostSteps = 10_000

    private let steps: [Step]
    private let groups: Int
    /// The cost of one step, in steps of a `RequestBudget`. It grows with the largest character class.
    private let stepCost: Int

    var stepCount: Int { steps.count }

    /// An upper estimate of the work to compile `text`, in which a repetition visits its operand up to 10,000
    /// times.
    static func compilationUnits(of text: String) -> Int { text.utf8.count * (text.contains("{") ? 40 : 4) }

    init(_ text: String) throws(Fault) {
        var parser = PatternParser(text)
        steps = try parser.whole()
        groups = parser.groups
        stepCost = steps.reduce(1) { cost, step in
            guard case .take(let characters) = step else { return cost }
            return max(cost, characters.ranges.count / 8 + (characters.categories.isEmpty ? 0 : 8))
        }
    }

    /// Whether it is found anywhere in the text.
    func isFound(in text: String) -> Bool { (try? isFound(in: text, within: .unlimited)) ?? false }

    func isFound(in text: String, within budget: RequestBudget) throws -> Bool {
        try find(in: text, notes: [], budget) != nil
    }

    /// The whole match and what its groups have taken, as Go's first match has them; nil where there is none.
    func groups(in text: String) -> [String]? { try? groups(in: text, within: .unlimited) }

    func groups(in text: String, within budget: RequestBudget) throws -> [String]? {
        let scalars = Array(text.unicodeScalars)
        guard let notes = try find(in: text, notes: Array(repeating: -1, count: 2 * (groups + 1)), budget)
        else {
            return nil
        }
        return stride(from: 0, to: notes.count, by: 2).map { place in
            guard notes[place] >= 0, notes[place + 1] >= notes[place] else { return "" }
            return String(String.UnicodeScalarView(scalars[notes[place]..<notes[place + 1]]))
        }
    }

    /// - Parameter empty: what a thread begins with; without any the first end that is found will do.
    private func find(in text: String, notes empty: [Int], _ budget: RequestBudget) throws -> [Int]? {
        try budget.charge(steps: 32 + text.utf8.count / 4 + steps.count / 16)
        let scalars = Array(text.unicodeScalars)
        var (threads, next) = (Threads(count: steps.count), Threads(count: steps.count))
        var found: [Int]?
        for place in 0...scalars.count {
            // A match that begins later counts less.
            if found == nil {
                var notes = empty
                if !notes.isEmpty { notes[0] = place }
                found = add(0, notes, to: &threads, scalars, place)
            }
            if found != nil, empty.isEmpty || threads.open.isEmpty { return found }
            guard place < scalars.count else { break }
            // A thread that passes a group boundary copies its notes.
            let characterCost = scalars[place].isASCII ? 1 : 16
            try budget.charge(steps: characterCost + threads.visitedCount * (stepCost + empty.count / 16))
            let forms = CaseForms(scalars[place])
            next.removeAll()
            for (step, notes) in threads.open {
                guard case .take(let characters) = steps[step], characters.has(forms) else {
                    continue
                }
                if let end = add(step + 1, notes, to: &next, scalars, place + 1) {
                    found = end
                    // Whoever comes behind counts less.
                    break
                }
            }
            swap(&threads, &next)
        }
        return found
    }

    /// Threads that wait for a character, the ones that count more first.
    private struct Threads {
        var open: [(step: Int, notes: [Int])] = []
        /// The stack of `add`, which is kept here so that its memory is reused.
        var pending: [(step: Int, notes: [Int])] = []
        private var seen: [Bool]
        private var places: [Int] = []

        init(count: Int) { seen = Array(repeating: false, count: count) }

        var visitedCount: Int { places.count }

        mutating func isNew(_ step: Int) -> Bool {
            guard !seen[step] else { return false }
            seen[step] = true
            places.append(step)
            return true
        }

        mutating func removeAll() {
            for place in places { seen[place] = false }
            places.removeAll(keepingCapacity: true)
            open.removeAll(keepingCapacity: true)
        }
    }

    /// Takes a thread as far as it comes without another character. Returns its notes where it has come to the end.
    private func add(
        _ first: Int, _ notes: [Int], to threads: inout Threads, _ text: [Unicode.Scalar], _ place: Int
    ) -> [Int]? {
        threads.pending.removeAll(keepingCapacity: true)
        threads.pending.append((first, notes))
        while let (step, before) = threads.pending.popLast() {
            guard threads.isNew(step) else { continue }
            var notes = before
            let goesOn: Bool
            switch steps[step] {
            case .take:
                threads.open.append((step, notes))
                goesOn = false
            case .found:
                if !notes.isEmpty { notes[1] = place }
                return notes
            case .fork(let one, let other):
                threads.pending.append((other, notes))
                threads.pending.append((one, notes))
                goesOn = false
            case .note(let number):
                if !notes.isEmpty { notes[number] = place }
                goesOn = true
            case .start(let ofLine): goesOn = place == 0 || ofLine && text[place - 1] == "\n"
            case .end(let ofLine): goesOn = place == text.count || ofLine && text[place] == "\n"
            case .wordEdge(let isWanted):
                let before = place > 0 && Self.isOfWord(text[place - 1])
                let after = place < text.count && Self.isOfWord(text[place])
                goesOn = (before != after) == isWanted
            }
            if goesOn { threads.pending.append((step + 1, notes)) }
        }
        return nil
    }

    private static func isOfWord(_ scalar: Unicode.Scalar) -> Bool {
        PatternParser.word.contains { $0.contains(scalar.value) }
    }
}
