/// A query to a recursive DNS server for the addresses of a name, and the parser of its response.
package struct AddressLookup: Sendable {
    /// Bounds the work on a response, whose compression pointers may form a loop. A name has up to 128
    /// labels with the root, and a pointer may precede each.
    private static let maxNameSteps: Int = 256
    private static let maxRecords: Int = 64

    package let packet: [UInt8]

    package init(_ name: DomainName, type: RecordType, id: UInt16) {
        var writer = RecordWriter()
        for field: UInt16 in [id, 0x100, 1, 0, 0, 0] { writer.write(field) }
        writer.write(name)
        for field: UInt16 in [type.rawValue, 1] { writer.write(field) }
        packet = writer.bytes
    }

    /// The A, AAAA and CNAME records in the answer section. It stops at the first malformed record.
    package static func records(in response: [UInt8]) -> [DomainRecord] {
        func number(at offset: Int, bytes: Int) -> Int {
            response.dropFirst(offset).prefix(bytes).reduce(0) { $0 << 8 | Int($1) }
        }
        guard number(at: 4, bytes: 2) == 1, let question = name(in: response, at: 12) else { return [] }
        var offset: Int = question.end + 4
        var records: [DomainRecord] = []
        for _ in 0..<min(number(at: 6, bytes: 2), maxRecords) {
            guard let (owner, header) = name(in: response, at: offset) else { break }
            let start: Int = header + 10
            offset = start + number(at: header + 8, bytes: 2)
            guard offset <= response.count else { break }
            let data: DomainRecord.Data? =
                switch (RecordType(rawValue: UInt16(number(at: header, bytes: 2))), offset - start) {
                case (.address, 4), (.address6, 16): .address(Array(response[start..<offset]))
                case (.alias, _): name(in: response, at: start).map { .alias($0.name) }
                default: nil
                }
            guard let data else { continue }
            records.append(DomainRecord(owner, data, seconds: UInt32(number(at: header + 4, bytes: 4))))
        }
        return records
    }

    private static func name(in packet: [UInt8], at start: Int) -> (name: DomainName, end: Int)? {
        var (offset, end, labels, size): (Int, Int?, [String], Int) = (start, nil, [], 0)
        for _ in 0..<maxNameSteps where offset < packet.count {
            let length = Int(packet[offset])
            guard length > 0 else { return (DomainName(labels), end ?? offset + 1) }
            if length >= 0xC0, offset + 1 < packet.count {
                end = end ?? offset + 2
                offset = (length & 0x3F) << 8 | Int(packet[offset + 1])
                continue
            }
            size += length + 1
            guard length < 64, size < 255, offset + length < packet.count else { return nil }
            labels.append(DomainName.label(packet[(offset + 1)...(offset + length)]))
            offset += length + 1
        }
        return nil
    }
}
