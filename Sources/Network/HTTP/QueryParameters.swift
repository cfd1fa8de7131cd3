import TextForms

/// The parameters behind a path's question mark. A name may stand several times.
package struct QueryParameters: Equatable, Sendable {
    private static let encoding = PercentEncoding(alphanumericsAnd: "-._~ ")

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
            Self.encoding.encode(text).replacing(" ", with: "+")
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
        PercentEncoding.decode(text, plusIsSpace: true)
    }
}
