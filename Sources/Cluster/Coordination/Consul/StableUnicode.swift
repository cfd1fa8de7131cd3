import Automata

/// Text operations for the state machine that give the same results with every version of Swift.
///
/// `String.lowercased()` and `String.==` use the Unicode tables of the runtime, which grow with each version.
/// Two members built with different toolchains could therefore store one name under two keys. The functions
/// here are fixed to Unicode 17.0, the version in Swift 6.3, with which existing rows were written.
enum StableUnicode {
    private static let majorVersion: Int = 17

    /// The UTF-8 bytes of the text with each scalar replaced by its lowercase mapping.
    static func lowercasedBytes(of text: String) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(text.utf8.count)
        for scalar in text.unicodeScalars {
            switch scalar.value {
            case 0x41...0x5A: bytes.append(UInt8(scalar.value) + 0x20)
            case ..<0x80: bytes.append(UInt8(scalar.value))
            // The capital I with a dot is the only scalar whose lowercase mapping has two scalars.
            case 0x130: bytes += "i\u{307}".utf8
            default: UTF8.encode(lowercased(scalar)) { bytes.append($0) }
            }
        }
        return bytes
    }

    private static func lowercased(_ scalar: Unicode.Scalar) -> Unicode.Scalar {
        let low: Int = lowercaseRuns.indices.partitionPoint { lowercaseRuns[$0].last < scalar.value }
        guard low < lowercaseRuns.count else { return scalar }
        let run = lowercaseRuns[low]
        guard run.first <= scalar.value, (scalar.value - run.first).isMultiple(of: run.stride) else {
            return scalar
        }
        return Unicode.Scalar(UInt32(Int(scalar.value) + run.offset)) ?? scalar
    }

    /// Whether the texts are canonically equivalent in Unicode 17.0.
    ///
    /// Unicode's normalization stability policy guarantees that `==` never changes for scalars that are
    /// already assigned. Scalars that were unassigned in 17.0 must match exactly, and `==` compares only the
    /// text between them.
    static func areEqual(_ left: String, _ right: String) -> Bool {
        if left.utf8.elementsEqual(right.utf8) { return true }
        // A later version can only add equivalences, so this common case is the same in all of them.
        guard left == right else { return false }
        func segments(of text: String) -> [String] {
            text.unicodeScalars.split(omittingEmptySubsequences: false, whereSeparator: isUnassigned).map {
                String(String.UnicodeScalarView($0))
            }
        }
        return segments(of: left) == segments(of: right)
            && left.unicodeScalars.filter(isUnassigned).elementsEqual(
                right.unicodeScalars.filter(isUnassigned))
    }

    private static func isUnassigned(_ scalar: Unicode.Scalar) -> Bool {
        scalar.properties.age.map { ($0.major, $0.minor) > (majorVersion, 0) } ?? true
    }
}

// The synthesized `==` of these records compares their fields with `String.==`.

extension CatalogNode {
    func isEqual(to other: CatalogNode?) -> Bool {
        guard let other, self == other else { return false }
        return texts.elementsEqual(other.texts, by: StableUnicode.areEqual)
    }

    private var texts: [String] {
        let pairs: [CatalogPair] = (taggedAddresses ?? []) + (meta ?? [])
        return [name, id, address] + pairs.flatMap { [$0.name, $0.value] }
    }
}

extension CatalogCheck {
    var isCritical: Bool { StableUnicode.areEqual(status, Self.critical) }

    func isEqual(to other: CatalogCheck?) -> Bool {
        guard let other, self == other else { return false }
        return texts.elementsEqual(other.texts, by: StableUnicode.areEqual)
    }

    private var texts: [String] {
        [id, name, status, notes, output, serviceID, type, interval, timeout, definition, probe]
    }
}
