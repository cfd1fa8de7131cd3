/// What is answered to a question.
package struct DomainAnswer: Hashable, Sendable {
    package enum Code: UInt8, Sendable {
        case done = 0
        case malformed = 1
        case failed = 2
        case noSuchName = 3
        case notServed = 4
        case refused = 5
    }

    /// A record with those that spare its reader a further question.
    package struct Found: Hashable, Sendable {
        package var record: DomainRecord
        package var additional: [DomainRecord]
        package init(_ record: DomainRecord, additional: [DomainRecord] = []) {
            (self.record, self.additional) = (record, additional)
        }
    }

    package var code = Code.done
    /// Whether who answers has the domain itself.
    package var isAuthoritative = true
    package var isRecursionAvailable: Bool = false
    /// Whether the TC flag is set when only some of the records fit.
    package var marksTruncation: Bool = true
    package var found: [Found] = []
    package var authority: [DomainRecord] = []
    package var additional: [DomainRecord] = []

    package init(_ code: Code = .done) { self.code = code }

    /// - Parameters:
    ///   - limit: bytes that there is room for. What does not fit is left out from the end, which the answer says.
    ///   - mostFound: how many records it may have found.
    package func encoded(to question: DomainQuestion, limit: Int, mostFound: Int = .max) -> [UInt8] {
        var count = min(found.count, mostFound)
        while true {
            let bytes = encoded(to: question, count)
            if bytes.count <= limit { return bytes }
            guard count > 1 else { break }
            count = max(1, min(count - 1, count * limit / bytes.count))
        }
        // What only spares a further question is left out before the last one that was asked for.
        let alone = encoded(to: question, count, tellsMore: false)
        return alone.count <= limit ? alone : encoded(to: question, 0, tellsMore: false)
    }

    private func encoded(to question: DomainQuestion, _ count: Int, tellsMore: Bool = true) -> [UInt8] {
        var writer = RecordWriter()
        writer.write(question.number)
        let kept = found.prefix(count)
        let all = kept.flatMap(\.additional) + additional
        let more = tellsMore ? all : []
        let isCut = (count < found.count || more.count < all.count) && (marksTruncation || count == 0)
        let lowFlags: UInt16 = (isRecursionAvailable ? 0x80 : 0) | UInt16(code.rawValue)
        writer.write(
            UInt16(0x8000) | (isAuthoritative ? 0x400 : 0) | (isCut ? 0x200 : 0)
                | (question.wantsRecursion ? 0x100 : 0) | lowFlags)
        for number in [1, kept.count, authority.count, more.count + (question.room == nil ? 0 : 1)] {
            // What has more records than this is too long in any case.
            writer.write(UInt16(clamping: number))
        }
        writer.write(question.name)
        writer.write(question.type.rawValue)
        writer.write(UInt16(1))
        for record in kept.map(\.record) + authority + more { writer.write(record) }
        if let room = question.room {
            writer.bytes.append(0)
            for number in [RecordType.options.rawValue, room, 0, 0, 0] as [UInt16] { writer.write(number) }
        }
        return writer.bytes
    }

    /// The answer to a packet that is no question.
    package static func refusal(_ fault: DomainQuestion.Fault) -> [UInt8]? {
        let (number, code): (UInt16, Code)
        switch fault {
        case .silence: return nil
        case .malformed(let id): (number, code) = (id, .malformed)
        case .notServed(let id): (number, code) = (id, .notServed)
        }
        return [UInt8(number >> 8), UInt8(truncatingIfNeeded: number), 0x80, code.rawValue]
            + Array(repeating: 0, count: 8)
    }
}

/// Writes names once, and refers to them from then on.
struct RecordWriter {
    var bytes: [UInt8] = []
    private var places: [Suffix: Int] = [:]

    /// The last labels of a name as they are written. Hashing them at once is much faster than byte by byte.
    private struct Suffix: Hashable {
        let bytes: [UInt8]

        func hash(into hasher: inout Hasher) { bytes.withUnsafeBytes { hasher.combine(bytes: $0) } }
    }

    mutating func write(_ number: UInt16) {
        bytes.append(UInt8(number >> 8))
        bytes.append(UInt8(truncatingIfNeeded: number))
    }

    mutating func write(_ number: UInt32) {
        write(UInt16(number >> 16))
        write(UInt16(truncatingIfNeeded: number))
    }

    mutating func write(_ name: DomainName, isCompressed: Bool = true) {
        let start: Int = bytes.count
        for label: String in name.labels {
            if label.utf8.count <= 63, label.utf8.allSatisfy({ $0 < 0x80 }) {
                bytes.append(UInt8(label.utf8.count))
                bytes.append(contentsOf: label.utf8)
                continue
            }
            let length: Int = bytes.count
            bytes.append(0)
            for scalar: Unicode.Scalar in label.unicodeScalars.prefix(63) {
                bytes.append(UInt8(truncatingIfNeeded: scalar.value))
            }
            bytes[length] = UInt8(bytes.count - length - 1)
        }
        var label: Int = start
        while label < bytes.count, isCompressed || label < 0x4000 {
            let suffix: Suffix = Suffix(bytes: Array(bytes[label...]))
            if isCompressed, let place: Int = places[suffix] {
                bytes.removeLast(suffix.bytes.count)
                return write(UInt16(0xC000 | place))
            }
            if label < 0x4000 { places[suffix] = label }
            label += 1 + Int(bytes[label])
        }
        bytes.append(0)
    }

    mutating func write(_ record: DomainRecord) {
        write(record.name)
        write(record.type.rawValue)
        write(UInt16(1))
        write(record.seconds)
        let start = bytes.count
        write(UInt16(0))
        switch record.data {
        case .address(let address): bytes += address
        case .nameServer(let name), .alias(let name), .pointer(let name): write(name)
        case .authority(let server, let mailbox, let serial, let times):
            write(server)
            write(mailbox)
            for number in [serial] + times { write(number) }
        case .text(let text):
            // In pieces of 255 bytes, of which there is always one.
            var rest = text[...]
            repeat {
                let piece = rest.prefix(255)
                bytes.append(UInt8(piece.count))
                bytes += piece
                rest = rest.dropFirst(255)
            } while !rest.isEmpty
        case .service(let priority, let weight, let port, let target):
            for number in [priority, weight, port] { write(number) }
            // RFC 2782 forbids compression here.
            write(target, isCompressed: false)
        }
        let length = UInt16(truncatingIfNeeded: bytes.count - start - 2)
        (bytes[start], bytes[start + 1]) = (UInt8(length >> 8), UInt8(truncatingIfNeeded: length))
    }
}
