/// A response of S3 or STS. These are flat enough to need no XML parser.
struct XMLText {
    let bytes: [UInt8]

    /// For a message about a response that is not XML.
    var beginning: String {
        String(decoding: bytes.prefix(200), as: UTF8.self).map { $0.isNewline ? " " : String($0) }.joined()
    }

    func has(_ name: String) -> Bool { find("<\(name)", from: 0) != nil }

    func first(_ name: String) -> String? { elements(name).first }

    /// The text of each element with that name.
    func elements(_ name: String) -> [String] {
        let tag: String = "<\(name)>"
        var (texts, position): ([String], Int) = ([], 0)
        while let start: Int = find(tag, from: position).map({ $0 + tag.utf8.count }) {
            position = find("<", from: start) ?? bytes.count
            var text = String(decoding: bytes[start..<position], as: UTF8.self)
            if text.utf8.contains(UInt8(ascii: "&")) {
                for (entity, character) in Self.entities { text.replace(entity, with: character) }
            }
            texts.append(text)
        }
        return texts
    }

    private static let entities: [(String, String)] = [
        ("&lt;", "<"), ("&gt;", ">"), ("&quot;", "\""), ("&#34;", "\""), ("&apos;", "'"), ("&#39;", "'"),
        ("&amp;", "&"),
    ]

    /// `text` must begin with `<`.
    private func find(_ text: String, from position: Int) -> Int? {
        let wanted: [UInt8] = Array(text.utf8)
        var start: Int = position
        while let found: Int = bytes[start...].firstIndex(of: wanted[0]) {
            if bytes[found...].starts(with: wanted) { return found }
            start = found + 1
        }
        return nil
    }
}
