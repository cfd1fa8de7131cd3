import NIOHTTP1
import TextForms

/// What the first line of an HTTP/1.1 request is about (RFC 9112, 3.2), as Go's server reads it.
package enum RequestTarget: Equatable, Sendable {
    /// A path with its percent signs resolved.
    case path(String)
    /// The path has another form that is meant, with the query if there is one.
    case moved(String)
    case malformed

    package init(_ method: HTTPMethod, _ text: String) {
        if method == .CONNECT {
            self = .path(text)
            return
        }
        if Self.isPlain(text) {
            self = .path(text)
            return
        }
        var rest = Substring(text)
        if let authority = Self.authority(of: rest) { rest = rest[authority...] }
        let query = rest.firstIndex(of: "?").map { rest[$0...] } ?? ""
        let encoded = rest.dropLast(query.count)
        guard !encoded.isEmpty || rest.startIndex > text.startIndex else {
            self = .malformed
            return
        }
        guard encoded.isEmpty || encoded.first == "/" || (method == .OPTIONS && encoded == "*"),
            let path = Self.decoded(encoded)
        else {
            self = .malformed
            return
        }
        let clean = encoded == "*" ? path : Self.cleaned(path)
        self =
            clean == path ? .path(String(decoding: path, as: UTF8.self)) : .moved(Self.encoded(clean) + query)
    }

    /// The exact bytes of the path of a target. `path` has U+FFFD in place of bytes that are not UTF-8, so it
    /// is the same for targets that differ only in such bytes.
    package static func pathBytes(of text: String) -> [UInt8]? {
        var rest = Substring(text)
        if let authority = authority(of: rest) { rest = rest[authority...] }
        return decoded(rest.prefix { $0 != "?" })
    }

    /// Whether it is a path that stands for itself, as most are.
    private static func isPlain(_ text: String) -> Bool {
        var last: UInt8 = 0
        for byte in text.utf8 {
            switch byte {
            case UInt8(ascii: "?"), UInt8(ascii: "%"): return false
            // The only way in which a segment can be empty, or begin with a point.
            case UInt8(ascii: "/"), UInt8(ascii: "."): if last == UInt8(ascii: "/") { return false }
            default: if last == 0 { return false }
            }
            last = byte
        }
        return text.utf8.first == UInt8(ascii: "/")
    }

    /// Where the path begins in a target that names scheme and authority, as proxies are asked.
    private static func authority(of text: Substring) -> String.Index? {
        guard let mark = text.firstRange(of: "://"), mark.lowerBound > text.startIndex else { return nil }
        let scheme = text[..<mark.lowerBound]
        guard scheme.first?.isLetter == true,
            scheme.utf8.allSatisfy({ byte in
                byte | 0x20 >= UInt8(ascii: "a") && byte | 0x20 <= UInt8(ascii: "z")
                    || byte >= UInt8(ascii: "0") && byte <= UInt8(ascii: "9")
                    || byte == UInt8(ascii: "+") || byte == UInt8(ascii: "-") || byte == UInt8(ascii: ".")
            })
        else { return nil }
        return text[mark.upperBound...].firstIndex { $0 == "/" || $0 == "?" } ?? text.endIndex
    }

    /// Nil where a percent sign is not followed by two digits.
    private static func decoded(_ text: Substring) -> [UInt8]? {
        let (bytes, isValid): ([UInt8], Bool) = PercentEncoding.decodeBytes(text)
        return isValid ? bytes : nil
    }

    /// Without empty, `.` and `..` segments; a slash at the end stays.
    private static func cleaned(_ path: [UInt8]) -> [UInt8] {
        let (slash, dot) = (UInt8(ascii: "/"), UInt8(ascii: "."))
        var segments: [ArraySlice<UInt8>] = []
        for part in path.split(separator: slash) where part != [dot] {
            if part == [dot, dot] { _ = segments.popLast() } else { segments.append(part) }
        }
        var clean = [slash]
        clean += segments.joined(separator: [slash])
        return path.last == slash && !segments.isEmpty ? clean + [slash] : clean
    }

    private static let pathEncoding = PercentEncoding(alphanumericsAnd: "-._~/$&+,:;=@")

    private static func encoded(_ path: [UInt8]) -> String {
        String(decoding: pathEncoding.encode(path), as: UTF8.self)
    }
}
