/// A set of Unicode general categories, as `\pL` and `\p{Lu}` name them in a regular expression.
struct UnicodeCategories: OptionSet, Sendable {
    let rawValue: UInt32

    private static let names: KeyValuePairs<String, Unicode.GeneralCategory> = [
        "Ll": .lowercaseLetter, "Lu": .uppercaseLetter, "Lt": .titlecaseLetter, "Lm": .modifierLetter,
        "Lo": .otherLetter, "Nd": .decimalNumber, "Nl": .letterNumber, "No": .otherNumber,
        "Zs": .spaceSeparator,
        "Zl": .lineSeparator, "Zp": .paragraphSeparator, "Pc": .connectorPunctuation, "Pd": .dashPunctuation,
        "Ps": .openPunctuation, "Pe": .closePunctuation, "Pi": .initialPunctuation, "Pf": .finalPunctuation,
        "Po": .otherPunctuation, "Mn": .nonspacingMark, "Mc": .spacingMark, "Me": .enclosingMark,
        "Sm": .mathSymbol, "Sc": .currencySymbol, "Sk": .modifierSymbol, "So": .otherSymbol, "Cc": .control,
        "Cf": .format, "Cs": .surrogate, "Co": .privateUse,
    ]

    /// Returns nil for any other name, such as that of a script.
    static func named(_ name: String) -> UnicodeCategories? {
        guard name != "Any" else { return UnicodeCategories(rawValue: .max) }
        let positions: [Int] = names.indices.filter { !name.isEmpty && names[$0].key.hasPrefix(name) }
        return positions.isEmpty ? nil : UnicodeCategories(rawValue: positions.reduce(0) { $0 | 1 << $1 })
    }

    var inverted: UnicodeCategories { UnicodeCategories(rawValue: ~rawValue) }

    func has(_ code: UInt32) -> Bool {
        let category: Unicode.GeneralCategory? = Unicode.Scalar(code)?.properties.generalCategory
        // The bit after the named ones stands for unassigned code points.
        let position: Int = Self.names.firstIndex { $0.value == category } ?? Self.names.count
        return rawValue >> position & 1 == 1
    }
}
