import Coordination

/// A condition on the bits of a `CheckSignature` that holds for every node with a check that a filter selects.
indirect enum SignatureQuery: Sendable {
    /// All of these bits are set.
    case bits([Int])
    case all([SignatureQuery])
    case any([SignatureQuery])

    /// Returns nil if the filter rules out no node, as `Output != ok` and `Output matches "\d+"` do.
    init?(_ filter: Filter, within budget: RequestBudget) throws {
        var planner = Planner(budget: budget)
        guard let query: SignatureQuery = try planner.query(for: filter, isNegated: false) else { return nil }
        self = query
    }

    /// Evaluates the condition for 64 nodes at once.
    ///
    /// - Parameter slices: for each bit of a signature, the nodes that have it.
    func matches(in slices: [UInt64]) -> UInt64 {
        switch self {
        case .bits(let bits): bits.reduce(.max) { $0 & slices[$1] }
        case .all(let parts): parts.reduce(.max) { $0 == 0 ? 0 : $0 & $1.matches(in: slices) }
        case .any(let parts): parts.reduce(0) { $0 | $1.matches(in: slices) }
        }
    }

    /// Translates a filter. Wherever it returns nil, any node may match, so it can always give up on a part.
    private struct Planner {
        /// Further trigrams of a text would rule out few additional nodes.
        private static let trigramsPerText: Int = 24

        let budget: RequestBudget
        /// A query is evaluated under the lock of the index, so its size is limited.
        var remainingBits: Int = 2048
        /// Limits the work of finding the literals of patterns.
        var remainingUnits: Int = 100_000

        mutating func query(for filter: Filter, isNegated: Bool) throws -> SignatureQuery? {
            switch filter {
            case .not(let inner): return try query(for: inner, isNegated: !isNegated)
            case .matches(let match): return try query(for: match, isNegated: match.isNegated != isNegated)
            case .all(let filters):
                let parts: [SignatureQuery?] = try filters.map { try query(for: $0, isNegated: isNegated) }
                return isNegated ? Self.any(parts) : Self.all(parts)
            case .any(let filters):
                let parts: [SignatureQuery?] = try filters.map { try query(for: $0, isNegated: isNegated) }
                return isNegated ? Self.all(parts) : Self.any(parts)
            }
        }

        private mutating func query(for match: FilterMatch, isNegated: Bool) throws -> SignatureQuery? {
            guard let field: CheckSignature.Field = match.field.flatMap(CheckSignature.Field.init) else {
                return nil
            }
            if isNegated {
                guard field == .status, case .equals(CatalogCheck.passing) = match.test else { return nil }
                return requiring([CheckSignature.failingBit])
            }
            switch match.test {
            case .isEmpty: return nil
            case .equals(let text): return query(forValue: text, in: field)
            case .contains(let tag) where field == .serviceTags: return query(forValue: tag, in: field)
            case .contains(let text): return query(forPart: Array(text.utf8), in: field, onlyASCII: false)
            case .resembles(let pattern):
                guard pattern.literalUnits <= remainingUnits else { return nil }
                remainingUnits -= pattern.literalUnits
                try budget.charge(units: pattern.literalUnits)
                // RE2 puts all letters of a literal in lowercase, and a signature only those of ASCII.
                let literals: Pattern.Literals = pattern.literals
                let required: [SignatureQuery?] = literals.required.map {
                    query(forPart: $0, in: field, onlyASCII: true)
                }
                let alternatives: [SignatureQuery?] = literals.alternatives.map {
                    query(forPart: $0, in: field, onlyASCII: true)
                }
                return Self.all(required + [Self.any(alternatives)])
            }
        }

        private mutating func query(forValue text: String, in field: CheckSignature.Field) -> SignatureQuery?
        {
            // A signature has no bits for an empty value.
            guard !text.isEmpty else { return nil }
            var bits: [Int] = []
            CheckSignature.visitBits(ofValue: text, in: field) { bits.append($0) }
            return requiring(bits)
        }

        private mutating func query(forPart text: [UInt8], in field: CheckSignature.Field, onlyASCII: Bool)
            -> SignatureQuery?
        {
            var bits: [Int] = []
            text.withUnsafeBufferPointer { (text: UnsafeBufferPointer<UInt8>) in
                CheckSignature.visitTrigrams(of: text) { (trigram: UInt32) in
                    if onlyASCII, trigram & 0x80_8080 != 0 { return }
                    bits.append(CheckSignature.bit(ofTrigram: trigram, in: field))
                }
            }
            let half: Int = Self.trigramsPerText / 2
            if bits.count > Self.trigramsPerText { bits.removeSubrange(half..<bits.count - half) }
            return requiring(bits)
        }

        private mutating func requiring(_ bits: [Int]) -> SignatureQuery? {
            guard !bits.isEmpty, bits.count <= remainingBits else { return nil }
            remainingBits -= bits.count
            return .bits(bits)
        }

        private static func all(_ parts: [SignatureQuery?]) -> SignatureQuery? {
            let known: [SignatureQuery] = parts.compactMap { $0 }
            return known.count > 1 ? .all(known) : known.first
        }

        private static func any(_ parts: [SignatureQuery?]) -> SignatureQuery? {
            let known: [SignatureQuery] = parts.compactMap { $0 }
            guard known.count == parts.count else { return nil }
            return known.count > 1 ? .any(known) : known.first
        }
    }
}
