import CRE2

/// A regular expression in Go's syntax, which RE2 matches in linear time and bounded memory. Any client may
/// write one.
///
/// Nothing changes the pointer, and RE2 lets several threads match with one compiled pattern.
final class Pattern: @unchecked Sendable {
    struct Fault: Error, Equatable {
        /// In the words of Go's parser.
        let text: String
    }

    /// For the program and its cache of DFA states. It admits a program of about 20,000 instructions.
    private static let maxMemoryBytes: Int = 256 << 10
    /// RE2 expands classes and repetitions before it applies its memory limit, so this limit comes first.
    private static let maxCompilationUnits: Int = 100_000
    /// Even a small program can fill its cache, so a limit on steps must also limit the number of patterns.
    private static let minStepCount: Int = 200

    private let compiled: OpaquePointer
    private let programSize: Int

    /// The size that counts toward the limit for all patterns of a filter.
    var stepCount: Int { max(programSize, Self.minStepCount) }

    /// An estimate of the work to compile `text`, in units of a `RequestBudget`.
    static func compilationUnits(of text: String) -> Int {
        var (units, previous): (Int, UInt8) = (4 * text.utf8.count, 0)
        // The number that is being read inside braces.
        var repeatCount: Int?
        var unitsPerRepeat: Int = 0
        for byte: UInt8 in text.utf8 {
            switch Unicode.Scalar(byte) {
            case "{": (repeatCount, unitsPerRepeat) = (0, previous == UInt8(ascii: ")") ? 16 : 4)
            case ",": repeatCount = repeatCount.map { _ in 0 }
            case "0"..."9": repeatCount = repeatCount.map { min(1000, $0 * 10 + Int(byte - 0x30)) }
            case "}": units += unitsPerRepeat * (repeatCount.take() ?? 0)
            // A Unicode class has up to 700 ranges.
            case "p" where previous == UInt8(ascii: "\\"), "P" where previous == UInt8(ascii: "\\"):
                units += 500
            default: repeatCount = nil
            }
            previous = byte
        }
        return units
    }

    /// - Parameter captures: false if `groups` is not needed.
    init(_ text: String, captures: Bool = true) throws(Fault) {
        guard Self.compilationUnits(of: text) <= Self.maxCompilationUnits else {
            throw Self.fault("expression too large", in: text)
        }
        let compiled: OpaquePointer = synod_re2_compile(
            text, text.utf8.count, Int64(Self.maxMemoryBytes), captures)
        if let reason: UnsafePointer<CChar> = synod_re2_error(compiled) {
            defer { synod_re2_free(compiled) }
            var length: Int = 0
            let start: UnsafePointer<CChar> = synod_re2_error_fragment(compiled, &length)
            let fragment: UnsafeRawBufferPointer = UnsafeRawBufferPointer(start: start, count: length)
            throw Self.fault(String(cString: reason), in: String(decoding: fragment, as: UTF8.self))
        }
        self.compiled = compiled
        programSize = Int(synod_re2_program_size(compiled))
    }

    deinit { synod_re2_free(compiled) }

    private static func fault(_ reason: String, in fragment: String) -> Fault {
        Fault(text: "error parsing regexp: \(reason): `\(fragment)`")
    }

    /// Whether it is found anywhere in the text.
    func isFound(in text: String) -> Bool { (try? isFound(in: text, within: .unlimited)) ?? false }

    func isFound(in text: String, within budget: RequestBudget) throws -> Bool {
        try budget.charge(steps: searchSteps(in: text))
        return synod_re2_search(compiled, text, text.utf8.count, nil, 0)
    }

    /// The whole match and what its groups have taken, as Go's first match has them; nil where there is none.
    func groups(in text: String) -> [String]? { try? groups(in: text, within: .unlimited) }

    func groups(in text: String, within budget: RequestBudget) throws -> [String]? {
        let count: Int = Int(synod_re2_group_count(compiled)) + 1
        // RE2 finds the end, the start and the groups in three passes. The last copies all bounds at each group.
        try budget.charge(steps: searchSteps(in: text) * (3 + count / 16))
        var bounds: [Int] = Array(repeating: 0, count: 2 * count)
        guard synod_re2_search(compiled, text, text.utf8.count, &bounds, Int32(count)) else { return nil }
        let bytes: [UInt8] = Array(text.utf8)
        return (0..<count).map { String(decoding: bytes[bounds[2 * $0]..<bounds[2 * $0 + 1]], as: UTF8.self) }
    }

    /// Lowercase strings without which no text matches.
    struct Literals: Equatable {
        /// A matching text, in lowercase, contains all of these.
        var required: [[UInt8]] = []
        /// If there are any, it also contains at least one of these.
        var alternatives: [[UInt8]] = []
    }

    /// The work of `literals`, in units of a `RequestBudget`. RE2 compares each pair of a pattern's literals.
    var literalUnits: Int { 64 + programSize * programSize / 4 }

    var literals: Literals {
        var found: Literals = Literals()
        withUnsafeMutablePointer(to: &found) { (found: UnsafeMutablePointer<Literals>) in
            synod_re2_literals(compiled, found) { context, start, length, isRequired in
                let found: UnsafeMutablePointer<Literals> = context.assumingMemoryBound(to: Literals.self)
                let literal: [UInt8] = [UInt8](UnsafeRawBufferPointer(start: start, count: length))
                if isRequired {
                    found.pointee.required.append(literal)
                } else {
                    found.pointee.alternatives.append(literal)
                }
            }
        }
        return found
    }

    /// A search cannot be interrupted, so it is charged in advance for the case that the DFA's cache never hits.
    private func searchSteps(in text: String) -> Int { 16 + (text.utf8.count + 1) * (1 + programSize / 8) }
}
