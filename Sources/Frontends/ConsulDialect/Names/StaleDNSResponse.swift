import Automata
import DNS

/// Answers a query from an earlier response to the same question (RFC 8767).
package struct StaleDNSResponse: Sendable {
    private static let headerBytes: Int = 12
    /// Resolvers are to ask again soon, because the servers may be back.
    private static let maxTTL: Int = 30

    private let question: DomainQuestion
    /// The header and the question, as the client has sent them.
    private let start: [UInt8]
    private let maxBytes: Int

    /// Nil for a malformed query.
    package init?(to packet: [UInt8], isOverTCP: Bool) {
        guard let question = try? DomainQuestion(packet) else { return nil }
        self.question = question
        start = Array(packet.prefix(Self.endOfName(at: Self.headerBytes, in: packet) + 4))
        maxBytes = Int(isOverTCP ? .max : question.room ?? 512)
    }

    /// The name in lowercase, the type and the class.
    package var key: [UInt8] {
        var key = Array(start[Self.headerBytes...])
        for index in key.indices.dropLast(4) where key[index] &- 0x41 < 26 { key[index] |= 0x20 }
        return key
    }

    /// Whether a response has the code NOERROR or NXDOMAIN.
    package static func isReusable(_ response: [UInt8]) -> Bool {
        response.count >= headerBytes
            && [.done, .noSuchName].contains(DomainAnswer.Code(rawValue: response[3] & 15))
    }

    /// Nil if `earlier` is malformed. Names refer only to earlier ones, so records that do not fit are cut off the end.
    package func encoded(from earlier: [UInt8], ageSeconds: Int64) -> [UInt8]? {
        guard earlier.count >= start.count else { return nil }
        func number(at offset: Int, bytes: Int = 2) -> Int {
            earlier.dropFirst(offset).prefix(bytes).reduce(0) { $0 << 8 | Int($1) }
        }
        let options: [UInt8] =
            question.room == nil ? [] : options(isNegative: earlier[3] & 15 != 0, ageSeconds)
        var sections: [[[UInt8]]] = [[], [], []]
        var offset: Int = start.count
        reading: for section in sections.indices {
            for _ in 0..<number(at: 6 + 2 * section) {
                let fields: Int = Self.endOfName(at: offset, in: earlier)
                let end: Int = fields + 10 + number(at: fields + 8)
                guard end <= earlier.count else { return nil }
                guard number(at: fields) != RecordType.options.rawValue, end + options.count <= maxBytes
                else { break reading }
                var record = Array(earlier[offset..<fields + 4])
                record.appendBigEndian(UInt32(min(Self.maxTTL, number(at: fields + 4, bytes: 4))))
                sections[section].append(record + earlier[fields + 8..<end])
                offset = end
            }
        }
        // Clients take the first address. A and AAAA records for the question's name contain no name, so they can move.
        if sections[0].allSatisfy({ $0.starts(with: [0xC0, 12, 0]) && [1, 28].contains($0[3]) }) {
            sections[0].shuffle()
        }
        if !options.isEmpty { sections[2].append(options) }
        let truncation: UInt8 = sections[0].count < number(at: 6) ? 2 : 0
        let flags: UInt8 = earlier[2] & 0xFC | truncation | start[2] & 1
        var response: [UInt8] = [start[0], start[1], flags, earlier[3], 0, 1]
        for records in sections { response.appendBigEndian(UInt16(records.count)) }
        response += start[Self.headerBytes...]
        for record in sections.joined() { response += record }
        return response
    }

    /// An OPT record with the extended error "Stale Answer" or "Stale NXDOMAIN Answer" (RFC 8914).
    private func options(isNegative: Bool, _ ageSeconds: Int64) -> [UInt8] {
        let text = Array("age \(ageSeconds)s".utf8)
        let (length, code): (UInt16, UInt16) = (UInt16(text.count + 2), isNegative ? 19 : 3)
        let fields: [UInt16] = [
            RecordType.options.rawValue, question.room ?? 0, 0, 0, length + 4, 15, length, code,
        ]
        var record: [UInt8] = [0]
        for field in fields { record.appendBigEndian(field) }
        return record + text
    }

    /// The result lies beyond the packet if the name is cut off.
    private static func endOfName(at start: Int, in packet: [UInt8]) -> Int {
        var offset: Int = start
        while offset < packet.count, packet[offset] != 0 {
            if packet[offset] >= 0xC0 { return offset + 2 }
            offset += Int(packet[offset]) + 1
        }
        return offset + 1
    }
}
