import NIOCore
import NIOHTTP1

/// A request in the form that nearly all clients send, read from bytes that hold this request and nothing else.
///
/// It accepts only a narrow subset of HTTP/1.1, in which nothing is ambiguous, and never reports an error: whatever it
/// does not accept is left to NIO's decoder.
struct SimpleRequest {
    /// Less than the step in which the `ConnectionMeter` counts memory.
    static let byteLimit: Int = 8 << 10
    private static let headerLimit: Int = 32

    let head: HTTPRequestHead
    let body: ByteBuffer

    init?(_ input: ByteBuffer) {
        guard input.readableBytes <= Self.byteLimit else { return nil }
        let parsed: (head: HTTPRequestHead, bodyStart: Int)? = input.withUnsafeReadableBytes {
            var scanner = Scanner(bytes: $0)
            return Self.head(&scanner).map { ($0, scanner.position) }
        }
        guard let parsed else { return nil }
        var body: ByteBuffer = input
        body.moveReaderIndex(forwardBy: parsed.bodyStart)
        (head, self.body) = (parsed.head, body)
    }

    private static func head(_ scanner: inout Scanner) -> HTTPRequestHead? {
        guard
            let method: HTTPMethod = scanner.skip("GET ")
                ? .GET : scanner.skip("PUT ") ? .PUT : scanner.skip("DELETE ") ? .DELETE : nil
        else { return nil }
        let target: UnsafeRawBufferPointer = scanner.take {
            $0 > 0x20 && $0 < 0x7F && $0 != UInt8(ascii: "#")
        }
        guard target.first == UInt8(ascii: "/"), scanner.skip(" HTTP/1.1\r\n") else { return nil }
        var headers: [(String, String)] = []
        headers.reserveCapacity(6)
        var length: Int?
        while !scanner.skip("\r\n") {
            let name: UnsafeRawBufferPointer = scanner.take(while: isInName)
            guard !name.isEmpty, scanner.skip(": "), headers.count < headerLimit else { return nil }
            let value: UnsafeRawBufferPointer = scanner.take { $0 >= 0x20 && $0 < 0x7F }
            guard !value.isEmpty, value.first != 0x20, value.last != 0x20, scanner.skip("\r\n") else {
                return nil
            }
            if name.isNamed("content-length") {
                guard length == nil, value.count <= 5, value.allSatisfy({ $0 &- 0x30 < 10 }) else {
                    return nil
                }
                length = value.reduce(0) { 10 * $0 + Int($1 - 0x30) }
            } else if changesFraming(name, value) {
                return nil
            }
            headers.append((String(decoding: name, as: UTF8.self), String(decoding: value, as: UTF8.self)))
        }
        guard scanner.bytes.count - scanner.position == length ?? 0 else { return nil }
        return HTTPRequestHead(
            version: .http1_1, method: method, uri: String(decoding: target, as: UTF8.self),
            headers: HTTPHeaders(headers))
    }

    private static func isInName(_ byte: UInt8) -> Bool {
        (byte | 0x20) &- 0x61 < 26 || byte &- 0x30 < 10 || byte == UInt8(ascii: "-")
    }

    /// Whether the header affects where the request ends, or what follows it on the connection.
    private static func changesFraming(_ name: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer)
        -> Bool
    {
        name.isNamed("connection") && !value.isNamed("keep-alive") || name.isNamed("proxy-connection")
            || name.isNamed("transfer-encoding") || name.isNamed("upgrade") || name.isNamed("expect")
    }

    private struct Scanner {
        let bytes: UnsafeRawBufferPointer
        var position: Int = 0

        /// Moves past the text if it comes next.
        mutating func skip(_ text: StaticString) -> Bool {
            let count: Int = text.utf8CodeUnitCount
            guard count <= bytes.count - position else { return false }
            for offset: Int in 0..<count where bytes[position + offset] != text.utf8Start[offset] {
                return false
            }
            position += count
            return true
        }

        mutating func take(while isIncluded: (UInt8) -> Bool) -> UnsafeRawBufferPointer {
            let start: Int = position
            while position < bytes.count, isIncluded(bytes[position]) { position += 1 }
            return UnsafeRawBufferPointer(rebasing: bytes[start..<position])
        }
    }
}

extension UnsafeRawBufferPointer {
    /// Compares printable ASCII with lowercase letters and hyphens, without regard to case.
    fileprivate func isNamed(_ name: StaticString) -> Bool {
        count == name.utf8CodeUnitCount && indices.allSatisfy { self[$0] | 0x20 == name.utf8Start[$0] }
    }
}
