/// A question as it came in a packet (RFC 1035 section 4, RFC 6891 for its options).
package struct DomainQuestion: Hashable, Sendable {
    package let number: UInt16
    package let name: DomainName
    package let type: RecordType
    /// Whether others are to be asked; it is told again in the answer.
    package let wantsRecursion: Bool
    /// How large an answer may be in one packet, where the client says so.
    package let room: UInt16?

    /// Why a packet is no question that can be answered.
    package enum Fault: Error, Hashable {
        /// Nobody waits for an answer, or nobody can say to whom it belongs.
        case silence
        case malformed(number: UInt16)
        /// Something else is asked for than records.
        case notServed(number: UInt16)
    }

    package init(_ packet: [UInt8]) throws(Fault) {
        guard packet.count >= 12, packet[2] & 0x80 == 0 else { throw .silence }
        func number(at place: Int) -> UInt16? {
            place + 2 <= packet.count ? UInt16(packet[place]) << 8 | UInt16(packet[place + 1]) : nil
        }
        let id = number(at: 0) ?? 0
        guard packet[2] & 0x78 == 0 else { throw .notServed(number: id) }
        guard number(at: 4) == 1, number(at: 6) == 0, number(at: 8) == 0 else { throw .malformed(number: id) }
        var place = 12
        guard let name = Self.name(in: packet, at: &place), let type = number(at: place),
            number(at: place + 2) != nil
        else { throw .malformed(number: id) }
        place += 4
        var room: UInt16?
        for _ in 0..<(number(at: 10) ?? 0) {
            guard Self.name(in: packet, at: &place) != nil, let type = number(at: place),
                let size = number(at: place + 2), let length = number(at: place + 8)
            else { throw .malformed(number: id) }
            if type == RecordType.options.rawValue { room = max(512, size) }
            place += 10 + Int(length)
            guard place <= packet.count else { throw .malformed(number: id) }
        }
        self.number = id
        self.name = name
        self.type = RecordType(rawValue: type)
        self.room = room
        wantsRecursion = packet[2] & 1 == 1
    }

    /// In a question no name refers to another.
    private static func name(in packet: [UInt8], at place: inout Int) -> DomainName? {
        var (labels, size): ([String], Int) = ([], 0)
        while place < packet.count {
            let count = Int(packet[place])
            place += 1
            guard count > 0 else { return DomainName(labels) }
            size += count + 1
            guard count < 64, size < 255, place + count <= packet.count else { return nil }
            labels.append(DomainName.label(packet[place..<place + count]))
            place += count
        }
        return nil
    }
}
