/// A value of JSON, whose members keep their order.
public enum JSONValue: Equatable, Sendable {
    case null
    case flag(Bool)
    /// As it is written: 64 bits do not fit into a number of other programs.
    case number(String)
    case text(String)
    /// Written in base64.
    case bytes([UInt8])
    case list([JSONValue])
    case members([Member])

    public struct Member: Equatable, Sendable {
        public let name: String
        public let value: JSONValue

        @inlinable
        public init(name: String, value: JSONValue) { (self.name, self.value) = (name, value) }

        /// Compares the name without regard to underscores and to the case of ASCII letters. It allocates
        /// nothing and stops at the first difference, because a request may have many thousands of unknown
        /// fields.
        public func hasName(like lowercased: [UInt8]) -> Bool {
            var matched = 0
            for byte in name.utf8 where byte != UInt8(ascii: "_") {
                let folded = byte >= UInt8(ascii: "A") && byte <= UInt8(ascii: "Z") ? byte | 0x20 : byte
                guard matched < lowercased.count, folded == lowercased[matched] else { return false }
                matched += 1
            }
            return matched == lowercased.count
        }
    }

    @inlinable
    public static func object(_ members: KeyValuePairs<String, JSONValue>) -> JSONValue {
        .members(members.map { Member(name: $0.key, value: $0.value) })
    }

    /// What errors call it.
    public var kind: String {
        switch self {
        case .flag: "bool"
        case .number: "number"
        case .text, .bytes: "string"
        case .list: "array"
        case .members: "object"
        case .null: "null"
        }
    }

    @inlinable
    public static func number(_ number: some BinaryInteger) -> JSONValue { .number(number.description) }

    public static func texts(_ texts: [String]) -> JSONValue { .list(texts.map { .text($0) }) }

    /// The member of that name in any letters and with underscores or without, as clients write both; the last of several.
    public subscript(name: String) -> JSONValue? {
        guard case .members(let members) = self else { return nil }
        if let member = members.last(where: { $0.name == name }) { return member.value }
        let wanted = Array(name.lowercased().utf8)
        return members.last { $0.hasName(like: wanted) }?.value
    }

    /// - Parameter isPretty: over several lines, with four blanks for each level.
    public func encoded(isPretty: Bool = false) -> [UInt8] {
        encoded(indent: isPretty ? "    " : nil)
    }

    /// - Parameter indent: what a line begins with for each level; all stands on one line without it.
    public func encoded(indent: String?) -> [UInt8] {
        let writer: JSONWriter = JSONWriter()
        writer.value(self)
        return (indent.map { writer.indented(by: $0) } ?? writer).bytes
    }
}
