/// The stored properties in which two values differ, by their names in the code: for a trace whose own words
/// leave them out.
struct FieldChanges {
    private static let shownFields = 3
    private static let shownCharacters = 40
    /// Classes may refer to each other without an end.
    private static let deepest = 8

    private var changes: [String] = []

    /// `name` is what the whole is called.
    init(from old: Any, to new: Any, named name: String) { compare(old, new, name, depth: 0) }

    /// Such as `promised was 3 and is 0`; nil where no difference can be seen.
    var sentence: String? {
        guard !changes.isEmpty else { return nil }
        let rest = changes.count - Self.shownFields
        return changes.prefix(Self.shownFields).joined(separator: "; ")
            + (rest > 0 ? "; and \(rest) more" : "")
    }

    private mutating func compare(_ old: Any, _ new: Any, _ name: String, depth: Int) {
        let (before, after) = (Mirror(reflecting: old), Mirror(reflecting: new))
        let (was, now) = (Self.words(old), Self.words(new))
        let isRecord = [.struct, .class, .tuple, .enum, .optional].contains(before.displayStyle)
        // A value that can say what has changed knows better than its fields.
        let tellsItself = old is any CustomStringConvertible && before.displayStyle != .optional && was != now
        guard isRecord, !tellsItself, depth < Self.deepest, !before.children.isEmpty,
            before.children.map(\.label) == after.children.map(\.label)
        else {
            guard was != now else { return }
            let (first, second) = (Self.short(was), Self.short(now))
            let subject = name.isEmpty ? "it" : name
            changes.append(
                first == second ? "\(subject) changes" : "\(subject) was \(first) and is \(second)")
            return
        }
        for (first, second) in zip(before.children, after.children) {
            // Whoever reads it wants the field, and not the way to it.
            let label =
                before.displayStyle == .optional || first.label?.hasPrefix(".") != false ? nil : first.label
            compare(first.value, second.value, label ?? name, depth: depth + 1)
        }
    }

    /// Without the names of types, and the same in every run, which the order of a set is not.
    private static func words(_ value: Any, depth: Int = 0) -> String {
        let mirror = Mirror(reflecting: value)
        func parts() -> [String] { mirror.children.map { words($0.value, depth: depth + 1) } }
        guard depth < deepest else { return "…" }
        switch mirror.displayStyle {
        case .optional: return parts().first ?? "nil"
        case .collection: return "[\(parts().joined(separator: ", "))]"
        case .set, .dictionary: return "[\(parts().sorted().joined(separator: ", "))]"
        case _ where value is any CustomStringConvertible || mirror.children.isEmpty: return "\(value)"
        case .enum: return "\(mirror.children.first?.label ?? "")(\(parts().joined(separator: ", ")))"
        default: return "(\(parts().joined(separator: ", ")))"
        }
    }

    private static func short(_ text: String) -> String {
        text.count > shownCharacters ? "\(text.prefix(shownCharacters))…" : text
    }
}
