/// Whom a certificate is for, as access lists name them: the distinguished name in the form of RFC 2253 that Java's
/// `X500Principal.getName` writes, letter by letter, since lists are compared so.
struct SubjectName: Equatable {
    let text: String

    /// From a certificate in DER (RFC 5280, section 4.1): its subject stands behind version, number, algorithm, issuer and
    /// times. Nil where the bytes are none.
    init?(certificate: [UInt8]) {
        var bytes = certificate[...]
        guard let fields = DERElement(takenFrom: &bytes)?.elements?.first?.elements else { return nil }
        // A certificate of the first version does not say so.
        let subject = fields.first?.tag == 0xa0 ? 5 : 4
        guard fields.count > subject else { return nil }
        self.init(fields[subject])
    }

    /// The most significant part stands first in a certificate, and last in the text.
    init?(_ name: DERElement) {
        guard name.tag == DERElement.sequence, let parts = name.elements else { return nil }
        var texts: [String] = []
        for part in parts.reversed() {
            guard part.tag == DERElement.set, let pairs = part.elements else { return nil }
            var values: [String] = []
            for pair in pairs {
                guard let fields = pair.elements, fields.count == 2,
                    fields[0].tag == DERElement.objectIdentifier,
                    let type = Self.dotted(fields[0].content)
                else { return nil }
                values.append(Self.text(type, fields[1]))
            }
            texts.append(values.joined(separator: "+"))
        }
        text = texts.joined(separator: ",")
    }

    // MARK: Types

    private static let keywords = [
        "2.5.4.3": "CN", "2.5.4.6": "C", "2.5.4.7": "L", "2.5.4.8": "ST", "2.5.4.9": "STREET",
        "2.5.4.10": "O", "2.5.4.11": "OU",
        "0.9.2342.19200300.100.1.1": "UID", "0.9.2342.19200300.100.1.25": "DC",
    ]

    /// `2.5.4.3`: the first two numbers share a place, each has seven bits a byte.
    private static func dotted(_ bytes: ArraySlice<UInt8>) -> String? {
        var (numbers, number) = ([UInt64](), UInt64(0))
        for byte in bytes {
            guard number < 1 << 56 else { return nil }
            number = number << 7 | UInt64(byte & 0x7f)
            guard byte < 0x80 else { continue }
            if numbers.isEmpty {
                let first = min(number / 40, 2)
                numbers = [first, number - first * 40]
            } else {
                numbers.append(number)
            }
            number = 0
        }
        guard let last = bytes.last, last < 0x80 else { return nil }
        return numbers.map(String.init).joined(separator: ".")
    }

    // MARK: Values

    /// Tags of what Java takes for text: UTF8String, PrintableString, TeletexString, IA5String, GeneralString and BMPString,
    /// all of which it reads as UTF-8.
    private static let texts: Set<UInt8> = [0x0c, 0x13, 0x14, 0x16, 0x1b, 0x1e]

    /// A type without a keyword has its value in hexadecimal digits, as has what is no text.
    private static func text(_ type: String, _ value: DERElement) -> String {
        guard let keyword = keywords[type], texts.contains(value.tag) else {
            let digits = value.whole.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }
            return "\(keywords[type] ?? type)=#\(digits.joined())"
        }
        return "\(keyword)=\(escaped(String(decoding: value.content, as: UTF8.self)))"
    }

    /// A backslash stands before what parts names, and before blanks at the ends.
    private static func escaped(_ value: String) -> String {
        let characters = Array(value.unicodeScalars)
        func isBlank(_ character: Unicode.Scalar) -> Bool { character == " " || character == "\r" }
        let first = characters.firstIndex { !isBlank($0) } ?? characters.count
        let last = characters.lastIndex { !isBlank($0) } ?? -1
        var text = String.UnicodeScalarView()
        for (index, character) in characters.enumerated() {
            if character == "\0" {
                text.append(contentsOf: "\\00".unicodeScalars)
                continue
            }
            if index < first || index > last || ",=+<>#;\"\\".unicodeScalars.contains(character) {
                text.append("\\")
            }
            text.append(character)
        }
        return String(text)
    }
}
