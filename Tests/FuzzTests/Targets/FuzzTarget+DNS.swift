import DNS

extension FuzzTarget {
    /// A recursor's response with a CNAME and an A record.
    static let dnsResponse: FuzzTarget = FuzzTarget(name: "dns-response") {
        let question: [UInt8] = [0, 7, 0x81, 0x80, 0, 1, 0, 2, 0, 0, 0, 0, 1, 97, 0, 0, 1, 0, 1]
        let alias: [UInt8] = [0xC0, 12, 0, 5, 0, 1, 0, 0, 0, 9, 0, 4, 1, 98, 0xC0, 12]
        let address: [UInt8] = [0xC0, 31, 0, 1, 0, 1, 0, 0, 0, 9, 0, 4, 127, 0, 0, 1]
        return [question + alias + address]
    } parse: { input in
        var answer = DomainAnswer()
        answer.found = AddressLookup.records(in: input).map { .init($0) }
        guard !answer.found.isEmpty else { throw DomainQuestion.Fault.silence }
        let question = try DomainQuestion(AddressLookup(DomainName("a"), type: .address, id: 7).packet)
        guard
            AddressLookup.records(in: answer.encoded(to: question, limit: 65_535))
                == answer.found.map(\.record)
        else { throw BrokenInvariant(description: "the records change when they are passed on") }
    }

    static let dns: FuzzTarget = FuzzTarget(name: "dns") {
        let name = ["web", "service", "consul", ""].flatMap { [UInt8($0.utf8.count)] + Array($0.utf8) }
        let header: [UInt8] = [0, 7, 1, 0, 0, 1, 0, 0, 0, 0, 0]
        let options: [UInt8] = [0, 0, 41, 16, 0, 0, 0, 0, 0, 0, 2, 1, 2]
        return [[header, [0], name, [0, 1, 0, 1]], [header, [1], name, [0, 33, 0, 1], options]]
            .map { (parts: [[UInt8]]) in Array(parts.joined()) }
    } parse: { input in
        let question: DomainQuestion
        do throws(DomainQuestion.Fault) { question = try DomainQuestion(input) } catch {
            _ = DomainAnswer.refusal(error)
            throw error
        }
        _ = question.name.labels(before: DomainName("consul"))
        var answer = DomainAnswer()
        let record = DomainRecord(
            question.name, .service(priority: 1, weight: 1, port: 1, target: question.name))
        answer.found = Array(repeating: .init(record, additional: [record]), count: 3)
        try BrokenInvariant.unless(
            answer.encoded(to: question, limit: 512).count <= 512, "a response exceeds its size limit")
    }
}
