import Testing

@testable import DNS

@Suite("Packets about names") struct DomainPacketTests {
    /// `name A`, with an option for the room where one is given.
    static func question(_ name: [String], type: UInt16 = 1, room: UInt16? = nil) -> [UInt8] {
        var bytes: [UInt8] = [0xAB, 0xCD, 1, 0, 0, 1, 0, 0, 0, 0, 0, room == nil ? 0 : 1]
        for label in name { bytes += [UInt8(label.utf8.count)] + Array(label.utf8) }
        bytes += [0, UInt8(type >> 8), UInt8(type & 255), 0, 1]
        if let room { bytes += [0, 0, 41, UInt8(room >> 8), UInt8(room & 255), 0, 0, 0, 0, 0, 0] }
        return bytes
    }

    @Test("a question is read as it was sent, and no other packet is one")
    func read() throws {
        let packet = Self.question(["Web", "consul"], type: 33, room: 1232)
        let question = try DomainQuestion(packet)
        #expect(question.name == DomainName("web.CONSUL") && question.name.description == "Web.consul.")
        #expect(question.type == .service && question.room == 1232 && question.wantsRecursion)
        for count in 0..<12 {
            #expect(throws: DomainQuestion.Fault.silence) { try DomainQuestion(Array(packet.prefix(count))) }
        }
        for count in 12..<packet.count {
            #expect(throws: DomainQuestion.Fault.malformed(number: 0xABCD)) {
                try DomainQuestion(Array(packet.prefix(count)))
            }
        }
        // A name that refers to itself, an answer, and an update.
        #expect(throws: DomainQuestion.Fault.malformed(number: 0)) {
            try DomainQuestion([0, 0, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0xC0, 12, 0, 1, 0, 1])
        }
        #expect(throws: DomainQuestion.Fault.silence) {
            try DomainQuestion([0, 0, 0x80] + packet.dropFirst(3))
        }
        #expect(throws: DomainQuestion.Fault.notServed(number: 0)) {
            try DomainQuestion([0, 0, 0x28] + packet.dropFirst(3))
        }
    }

    @Test("an answer has each name once, and says where something was left out")
    func written() throws {
        let question = try DomainQuestion(Self.question(["web", "consul"]))
        var answer = DomainAnswer()
        answer.found = (1...3).map { .init(DomainRecord(question.name, .address([10, 0, 0, $0]))) }
        let whole = answer.encoded(to: question, limit: 512)
        let head: [UInt8] = [0xAB, 0xCD, 0x85, 0, 0, 1, 0, 3, 0, 0, 0, 0]
        let name: [UInt8] = [3, 119, 101, 98, 6, 99, 111, 110, 115, 117, 108, 0, 0, 1, 0, 1]
        let records = (1...3).flatMap { [0xC0, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, 10, 0, 0, $0] as [UInt8] }
        #expect(whole == head + name + records)
        for cut in [
            answer.encoded(to: question, limit: whole.count - 1),
            answer.encoded(to: question, limit: 512, mostFound: 2),
        ] {
            #expect(cut == [0xAB, 0xCD, 0x87, 0, 0, 1, 0, 2, 0, 0, 0, 0] + name + records.prefix(32))
        }
    }

    @Test("a packet with changed bytes is refused, or its question is told again as it came")
    func changedBytes() throws {
        // Knuth's generator: the same packets in every run.
        var state: UInt64 = 1
        func draw(_ limit: Int) -> Int {
            state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return Int(state >> 33) % limit
        }
        let whole = Self.question(["a", "b", "consul"])
        var answered = 0
        for _ in 0..<20_000 {
            var packet = whole
            for _ in 0...draw(4) { packet[draw(packet.count)] = UInt8(draw(256)) }
            guard let question = try? DomainQuestion(packet) else { continue }
            answered += 1
            let answer = DomainAnswer(.refused).encoded(to: question, limit: 512)
            let length = question.name.labels.reduce(5) { $0 + $1.unicodeScalars.count + 1 }
            // The class is always the Internet's.
            #expect(answer[..<2] == packet[..<2] && answer[12..<10 + length] == packet[12..<10 + length])
        }
        #expect(answered > 1_000)
    }
}
