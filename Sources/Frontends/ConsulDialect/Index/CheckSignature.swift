import Coordination

/// A Bloom filter of the texts that a filter can select in the checks of one node.
///
/// It has three bits for each whole value of a field, and one bit for each trigram (three consecutive bytes) within a
/// value. A node that lacks a bit of a text certainly lacks that text. Values and trigrams have separate bits, so that long
/// outputs do not impair the search for a value.
struct CheckSignature: Sendable {
    enum Field: UInt64 {
        case node, id, name, status, notes, output, type, serviceID, serviceName, serviceTags

        /// Takes the name that the field has in a filter.
        init?(_ name: String) {
            switch name {
            case "Node": self = .node
            case "CheckID": self = .id
            case "Name": self = .name
            case "Status": self = .status
            case "Notes": self = .notes
            case "Output": self = .output
            case "Type": self = .type
            case "ServiceID": self = .serviceID
            case "ServiceName": self = .serviceName
            case "ServiceTags": self = .serviceTags
            default: return nil
            }
        }
    }

    /// Set if a check has another status than passing.
    static let failingBit: Int = 0
    static let bitCount: Int = valueBitCount + trigramBitCount
    private static let valueBitCount: Int = 1024
    private static let trigramBitCount: Int = 4096
    /// 2^64 divided by the golden ratio. The high bits of a product with it depend on all bits of the other factor.
    private static let multiplier: UInt64 = 0x9E37_79B9_7F4A_7C15

    private var words: [UInt64] = Array(repeating: 0, count: bitCount / 64)

    init(node: String, checks: [CatalogCheck], services: some Sequence<ServiceDirectory.Variant>) {
        add(node, of: .node)
        for check: CatalogCheck in checks {
            add(check.id, of: .id)
            add(check.name, of: .name)
            add(check.status, of: .status)
            add(check.notes, of: .notes)
            add(check.output, of: .output)
            add(check.type, of: .type)
            add(check.serviceID, of: .serviceID)
            if check.status != CatalogCheck.passing { set(Self.failingBit) }
        }
        for service: ServiceDirectory.Variant in services {
            add(service.name, of: .serviceName)
            for tag: String in service.tags { Self.visitBits(ofValue: tag, in: .serviceTags) { set($0) } }
        }
    }

    private mutating func add(_ text: String, of field: Field) {
        guard !text.isEmpty else { return }
        Self.visitBits(ofValue: text, in: field) { set($0) }
        var text: String = text
        text.withUTF8 { Self.visitTrigrams(of: $0) { set(Self.bit(ofTrigram: $0, in: field)) } }
    }

    private mutating func set(_ bit: Int) { words[bit >> 6] |= 1 &<< UInt64(bit & 63) }

    func visitSetBits(_ body: (Int) -> Void) {
        for place: Int in words.indices {
            var rest: UInt64 = words[place]
            while rest != 0 {
                body(64 * place + rest.trailingZeroBitCount)
                rest &= rest - 1
            }
        }
    }

    static func visitBits(ofValue text: String, in field: Field, _ body: (Int) -> Void) {
        var text: String = text
        let hash: UInt64 = text.withUTF8 { (bytes: UnsafeBufferPointer<UInt8>) in
            bytes.reduce((field.rawValue + 1) &* multiplier) { ($0 ^ $0 >> 32 ^ UInt64($1)) &* multiplier }
        }
        for part: UInt64 in 0..<3 { body(1 + Int(hash >> (48 - 16 * part) & 0xFFFF) % (valueBitCount - 1)) }
    }

    static func bit(ofTrigram trigram: UInt32, in field: Field) -> Int {
        let product: UInt64 = (field.rawValue << 24 | UInt64(trigram)) &* multiplier
        return valueBitCount + Int(((product ^ product >> 32) &* multiplier) >> 48) % trigramBitCount
    }

    /// Visits the trigrams of the text after every character that RE2 folds to an ASCII letter has been replaced by
    /// that lowercase letter.
    @inline(__always)
    static func visitTrigrams(of text: UnsafeBufferPointer<UInt8>, _ body: (UInt32) -> Void) {
        var (place, folded, window): (Int, Int, UInt32) = (0, 0, 0)
        while place < text.count {
            var (byte, length): (UInt8, Int) = (text[place], 1)
            if byte &- UInt8(ascii: "A") < 26 {
                byte |= 0x20
            } else if byte == 0xC5, text[place...].starts(with: "\u{17F}".utf8) {
                // The long s.
                (byte, length) = (UInt8(ascii: "s"), 2)
            } else if byte == 0xE2, text[place...].starts(with: "\u{212A}".utf8) {
                // The Kelvin sign.
                (byte, length) = (UInt8(ascii: "k"), 3)
            }
            (place, folded, window) = (place + length, folded + 1, (window << 8 | UInt32(byte)) & 0xFF_FFFF)
            if folded >= 3 { body(window) }
        }
    }
}
