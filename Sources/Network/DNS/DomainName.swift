/// A name of the domain system, by its labels. Letters are kept as they were written, and compared without regard to case.
package struct DomainName: Hashable, Sendable, CustomStringConvertible {
    package let labels: [String]

    package init(_ labels: [String]) { self.labels = labels }

    /// Written with dots; one at the end changes nothing.
    package init(_ text: some StringProtocol) {
        labels = Array(text.utf8).split(separator: UInt8(ascii: ".")).map(Self.label)
    }

    /// A label holds one Latin-1 character for each byte, so that any name can be sent back as it arrived.
    static func label(_ bytes: ArraySlice<UInt8>) -> String {
        String(String.UnicodeScalarView(bytes.map { Unicode.Scalar($0) }))
    }

    /// The bytes of a label, read as UTF-8.
    package static func text(of label: String) -> String {
        String(decoding: label.unicodeScalars.map { UInt8(truncatingIfNeeded: $0.value) }, as: UTF8.self)
    }

    package static func == (a: DomainName, b: DomainName) -> Bool {
        a.labels.count == b.labels.count
            && zip(a.labels, b.labels).allSatisfy { $0.lowercased() == $1.lowercased() }
    }

    package func hash(into hasher: inout Hasher) {
        for label in labels { hasher.combine(label.lowercased()) }
    }

    /// What stands before `domain`; nil where the name does not end with it.
    package func labels(before domain: DomainName) -> [String]? {
        let count = labels.count - domain.labels.count
        guard count >= 0, DomainName(Array(labels[count...])) == domain else { return nil }
        return Array(labels[..<count])
    }

    package var description: String { labels.map { $0 + "." }.joined() + (labels.isEmpty ? "." : "") }
}
