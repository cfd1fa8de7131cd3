/// The parameters behind a path's question mark. A name may stand several times.
package struct QueryParameters: Equatable, Sendable {
    package let pairs: [(name: String, value: String)]

    /// `uri` is a path with or without a query.
    package init(uri: String) {
        guard uri.utf8.contains(UInt8(ascii: "?")), let mark = uri.firstIndex(of: "?") else {
            pairs = []
            return
        }
        pairs = uri[uri.index(after: mark)...].split(separator: "&").map { pair in
            let parts = pair.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            return (Self.decoded(parts[0]), parts.count > 1 ? Self.decoded(parts[1]) : "")
        }
    }

    /// Sorted by name, as it could stand behind a path.
    package var sortedText: String {
        func escaped(_ text: String) -> String {
            var bytes: [UInt8] = []
            for byte in text.utf8 {
                switch byte {
                case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
                    UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "-"), UInt8(ascii: "_"),
                    UInt8(ascii: "."), UInt8(ascii: "~"):
                    bytes.append(byte)
                case UInt8(ascii: " "): bytes.append(UInt8(ascii: "+"))
                default:
                    let digits = String(byte, radix: 16, uppercase: true)
                    bytes += Array(("%" + (digits.count == 1 ? "0" : "") + digits).utf8)
                }
            }
            return String(decoding: bytes, as: UTF8.self)
        }
        return pairs.sorted { $0.name < $1.name }.map { "\(escaped($0.name))=\(escaped($0.value))" }
            .joined(separator: "&")
    }

    package func contains(_ name: String) -> Bool { pairs.contains { $0.name == name } }
    package func values(_ name: String) -> [String] { pairs.filter { $0.name == name }.map(\.value) }

    package static func == (a: QueryParameters, b: QueryParameters) -> Bool {
        a.pairs.elementsEqual(b.pairs) { $0 == $1 }
    }

    private static func decoded(_ text: Substring) -> String {
        var bytes: [UInt8] = []
        var rest = text.utf8[...]
        while let byte = rest.popFirst() {
            if byte == UInt8(ascii: "+") {
                bytes.append(UInt8(ascii: " "))
            } else if byte == UInt8(ascii: "%"), rest.count >= 2,
                let value = UInt8(String(decoding: rest.prefix(2), as: UTF8.self), radix: 16)
            {
                bytes.append(value)
                rest.removeFirst(2)
            } else {
                bytes.append(byte)
            }
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}
