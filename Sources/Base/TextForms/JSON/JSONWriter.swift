/// Writes compact JSON as Go does, straight into memory. Used by one thread.
public final class JSONWriter {
    @usableFromInline var start: UnsafeMutablePointer<UInt8>
    @usableFromInline var capacity: Int = 1024
    @usableFromInline var written: Int = 0

    public init() { start = .allocate(capacity: capacity) }

    deinit { start.deallocate() }

    @inlinable
    public var count: Int { written }

    public var bytes: [UInt8] { [UInt8](UnsafeBufferPointer(start: start, count: count)) }

    /// Hands over what has been written, and forgets it. `separate` must not be the next call.
    @inlinable
    public func drain<Piece>(_ copy: (UnsafeRawBufferPointer) -> Piece) -> Piece {
        defer { written = 0 }
        return copy(UnsafeRawBufferPointer(start: start, count: count))
    }

    /// Returns the end of what has been written, with room for that many bytes.
    @inlinable @inline(__always)
    func room(for byteCount: Int) -> UnsafeMutablePointer<UInt8> {
        if capacity &- count < byteCount { grow(by: byteCount) }
        return start + count
    }

    @usableFromInline @inline(never)
    func grow(by byteCount: Int) {
        capacity = max(2 * capacity, count + byteCount)
        let larger = UnsafeMutablePointer<UInt8>.allocate(capacity: capacity)
        larger.initialize(from: start, count: count)
        start.deallocate()
        start = larger
    }

    // MARK: Syntax

    /// Writes text that is JSON already.
    @inlinable @inline(__always)
    public func raw(_ text: StaticString) {
        room(for: text.utf8CodeUnitCount).update(from: text.utf8Start, count: text.utf8CodeUnitCount)
        written &+= text.utf8CodeUnitCount
    }

    @inlinable
    public func raw(_ bytes: UnsafeRawBufferPointer) {
        guard let source: UnsafeRawPointer = bytes.baseAddress else { return }
        UnsafeMutableRawPointer(room(for: bytes.count)).copyMemory(from: source, byteCount: bytes.count)
        written &+= bytes.count
    }

    @inlinable @inline(__always)
    func byte(_ byte: UInt8) {
        room(for: 1).pointee = byte
        written &+= 1
    }

    /// Begins an element of a list or a member of an object, with a comma unless it is the first.
    @inlinable
    public func separate() {
        let last: UInt8 = start[count - 1]
        if last != UInt8(ascii: "["), last != UInt8(ascii: "{") { byte(UInt8(ascii: ",")) }
    }

    // MARK: Values

    @inlinable
    public func flag(_ flag: Bool) { raw(flag ? "true" : "false") }

    public func number(_ number: Int64) {
        if number < 0 { byte(UInt8(ascii: "-")) }
        self.number(number.magnitude)
    }

    public func number(_ number: UInt64) {
        var (digits, rest): (Int, UInt64) = (1, number)
        while rest >= 10 { (digits, rest) = (digits &+ 1, rest / 10) }
        let target: UnsafeMutablePointer<UInt8> = room(for: digits)
        written &+= digits
        rest = number
        while digits > 0 {
            digits &-= 1
            target[digits] = 0x30 &+ UInt8(truncatingIfNeeded: rest % 10)
            rest /= 10
        }
    }

    public func text(_ text: String) {
        var text: String = text
        text.withUTF8 { self.text(UnsafeRawBufferPointer($0)) }
    }

    /// Bytes that are not UTF-8 become U+FFFD.
    public func text(_ text: UnsafeRawBufferPointer) {
        let target: UnsafeMutablePointer<UInt8> = room(for: text.count &+ 2)
        target.pointee = UInt8(ascii: "\"")
        var place: Int = 0
        while place < text.count, Self.standsForItself(text[place]) {
            target[place &+ 1] = text[place]
            place &+= 1
        }
        written &+= place &+ 1
        if place < text.count { escape(UnsafeRawBufferPointer(rebasing: text[place...])) }
        byte(UInt8(ascii: "\""))
    }

    /// Go escapes `<`, `>` and `&`, so that the text can stand within a page of HTML.
    @inline(__always)
    private static func standsForItself(_ byte: UInt8) -> Bool {
        // One bit for each ASCII character. A `switch` would be a jump that the processor cannot predict.
        let (below64, from64): (UInt64, UInt64) = (
            ~(0xFFFF_FFFF | 1 << 0x22 | 1 << 0x26 | 1 << 0x3C | 1 << 0x3E), ~(1 << (0x5C - 64))
        )
        return byte < 0x80 && (byte < 64 ? below64 : from64) &>> UInt64(byte) & 1 == 1
    }

    @inline(never)
    private func escape(_ text: UnsafeRawBufferPointer) {
        guard text.contains(where: { $0 >= 0x80 }) else {
            for letter: UInt8 in text { escape(ascii: letter) }
            return
        }
        for scalar: Unicode.Scalar in String(decoding: text, as: UTF8.self).unicodeScalars {
            switch scalar.value {
            case ..<0x80: escape(ascii: UInt8(scalar.value))
            case 0x2028: raw(#"\u2028"#)
            case 0x2029: raw(#"\u2029"#)
            default: UTF8.encode(scalar) { byte($0) }
            }
        }
    }

    @inline(__always)
    private func escape(ascii letter: UInt8) {
        if Self.standsForItself(letter) { return byte(letter) }
        switch letter {
        case 0x22: raw(#"\""#)
        case 0x5C: raw(#"\\"#)
        case 0x0A: raw(#"\n"#)
        case 0x0D: raw(#"\r"#)
        case 0x09: raw(#"\t"#)
        default:
            raw(#"\u00"#)
            byte(0x30 + letter >> 4)
            byte(letter & 15 + (letter & 15 < 10 ? 0x30 : 0x57))
        }
    }

    /// Writes a UUID as a string.
    public func uuid(high: UInt64, low: UInt64) {
        let digits: StaticString = "0123456789abcdef"
        func write(_ number: UInt64, digits count: Int, then end: Unicode.Scalar) {
            let target: UnsafeMutablePointer<UInt8> = room(for: count &+ 1)
            for place: Int in 0..<count {
                target[place] = digits.utf8Start[Int(number &>> UInt64(4 &* (count &- 1 &- place)) & 15)]
            }
            target[count] = UInt8(ascii: end)
            written &+= count &+ 1
        }
        byte(UInt8(ascii: "\""))
        write(high >> 32, digits: 8, then: "-")
        write(high >> 16, digits: 4, then: "-")
        write(high, digits: 4, then: "-")
        write(low >> 48, digits: 4, then: "-")
        write(low, digits: 12, then: "\"")
    }

    /// Writes a string in the encoding of RFC 4648, section 4.
    public func base64(_ bytes: UnsafeRawBufferPointer) {
        let alphabet: StaticString = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
        let letters: UnsafePointer<UInt8> = alphabet.utf8Start
        byte(UInt8(ascii: "\""))
        let length: Int = (bytes.count + 2) / 3 * 4
        var target: UnsafeMutablePointer<UInt8> = room(for: length)
        var place: Int = 0
        while place < bytes.count {
            let rest: Int = bytes.count &- place
            let second: Int = rest > 1 ? Int(bytes[place &+ 1]) : 0
            let third: Int = rest > 2 ? Int(bytes[place &+ 2]) : 0
            let group: Int = Int(bytes[place]) << 16 | second << 8 | third
            target[0] = letters[group >> 18]
            target[1] = letters[group >> 12 & 63]
            target[2] = rest > 1 ? letters[group >> 6 & 63] : UInt8(ascii: "=")
            target[3] = rest > 2 ? letters[group & 63] : UInt8(ascii: "=")
            target += 4
            place &+= 3
        }
        written += length
        byte(UInt8(ascii: "\""))
    }

    public func value(_ value: JSONValue) {
        switch value {
        case .null: raw("null")
        case .flag(let flag): self.flag(flag)
        case .number(var digits): digits.withUTF8 { raw(UnsafeRawBufferPointer($0)) }
        case .text(let text): self.text(text)
        case .bytes(let content): content.withUnsafeBytes { base64($0) }
        case .list(let elements):
            raw("[")
            for element: JSONValue in elements {
                separate()
                self.value(element)
            }
            raw("]")
        case .members(let members):
            raw("{")
            for member: JSONValue.Member in members {
                separate()
                text(member.name)
                raw(":")
                self.value(member.value)
            }
            raw("}")
        }
    }

    // MARK: Indenting

    /// What has been written, over several lines. It stops early once it has more than `limit` bytes.
    ///
    /// - Parameter step: what a line begins with for each level.
    public func indented(by step: String, limit: Int = .max) -> JSONWriter {
        let (lines, step): (JSONWriter, [UInt8]) = (JSONWriter(), Array(step.utf8))
        var (level, place, isInText): (Int, Int, Bool) = (0, 0, false)
        func beginLine() {
            lines.raw("\n")
            for _ in 0..<level { step.withUnsafeBytes { lines.raw($0) } }
        }
        while place < count, lines.count <= limit {
            let letter: UInt8 = start[place]
            place += 1
            switch Unicode.Scalar(letter) {
            case "\"":
                isInText.toggle()
                lines.byte(letter)
            case "\\":
                lines.byte(letter)
                lines.byte(start[place])
                place += 1
            case _ where isInText: lines.byte(letter)
            case ":": lines.raw(": ")
            case ",":
                lines.byte(letter)
                beginLine()
            case "[", "{":
                lines.byte(letter)
                // In ASCII, a closing bracket follows its opening one at a distance of two.
                if start[place] == letter + 2 {
                    lines.byte(letter + 2)
                    place += 1
                } else {
                    level += 1
                    beginLine()
                }
            case "]", "}":
                level -= 1
                beginLine()
                lines.byte(letter)
            default: lines.byte(letter)
            }
        }
        return lines
    }
}
