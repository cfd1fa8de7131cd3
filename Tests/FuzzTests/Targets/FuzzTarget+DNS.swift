import DNS

extension FuzzTarget {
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
