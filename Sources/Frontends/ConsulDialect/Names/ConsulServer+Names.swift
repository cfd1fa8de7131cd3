import Coordination
import DNS
import Glibc
import NIOCore

extension ConsulServer {
    /// What every client has room for in a packet.
    private static let usualRoom: Int = 512
    /// The work that a query may do on the event loop: enough for a service with about 70 instances.
    private static let eventLoopUnits: Int = 512

    /// Answers by what this process has applied, and by what other name servers say; nil where nobody waits for an answer.
    ///
    /// - Parameter isWhole: whether there is room for more than a packet has.
    package func answer(
        toQuestion packet: [UInt8], on loop: any EventLoop, isWhole: Bool
    ) -> EventLoopFuture<[UInt8]?> {
        answer(toQuestion: packet, on: loop, isWhole: isWhole, by: nil, token: access.tokens.dns)
    }

    /// - Parameter agentSettings: those of the client agent that has received the query, if it has any.
    func answer(
        toQuestion packet: [UInt8], on loop: any EventLoop, isWhole: Bool, by agentSettings: DNSSettings?,
        token: String
    ) -> EventLoopFuture<[UInt8]?> {
        let dns: DNSSettings = agentSettings ?? settings.dns
        let question: DomainQuestion
        do { question = try DomainQuestion(packet) } catch {
            return loop.makeSucceededFuture(DomainAnswer.refusal(error))
        }
        @Sendable func encoded(_ answer: DomainAnswer) -> [UInt8] {
            var answer: DomainAnswer = answer
            answer.isRecursionAvailable = !settings.nameServers.isEmpty
            answer.marksTruncation = dns.marksTruncation
            guard !isWhole else { return answer.encoded(to: question, limit: Int(UInt16.max)) }
            let count: Int = dns.udpAnswerLimit + answer.found.count { $0.record.type == .alias }
            let room = Int(question.room ?? 0)
            return room > Self.usualRoom
                ? answer.encoded(to: question, limit: room)
                : answer.encoded(to: question, limit: Self.usualRoom, mostFound: count)
        }
        let packetBytes: Int = isWhole ? Int(UInt16.max) : Int(question.room ?? 0)
        // With a compressed name, an A record has 16 bytes and an SRV record has more.
        let mostRecords: Int =
            packetBytes > Self.usualRoom
            ? packetBytes / 16 : min(dns.udpAnswerLimit, Self.usualRoom / 16)
        @Sendable func resolve(in view: any OrderedReader, within budget: RequestBudget) throws -> Resolution
        {
            let answers = NameAnswers(
                reader: try SeenCatalog(view, for: token, access, within: budget), index: index,
                access: access,
                datacenter: settings.datacenter, own: settings.nodeName,
                serial: UInt32(truncatingIfNeeded: time(nil)), settings: dns,
                domain: dns.domain(for: question.name), mostRecords: mostRecords)
            let answer = try answers.answer(to: question)
            // A resolver would cache that the name does not exist, instead of asking another server.
            if answer.code == .noSuchName, try AppliedState.slot(in: view) == 0, service.status.isAwaitingData
            {
                return .respond(encoded(DomainAnswer(.failed)))
            }
            if !settings.nameServers.isEmpty, let target: DomainName = answer.unresolvedAlias(for: question),
                dns.isForeign(target)
            {
                return .follow(answer, target)
            }
            // A recursor may know an address that is not in the catalog.
            let isForeign =
                answer.code == .refused || answer.code == .noSuchName && question.name.isOfAddresses
            return isForeign && question.wantsRecursion && !settings.nameServers.isEmpty
                ? .forward : .respond(encoded(answer))
        }
        return withinBudget(on: loop, resolve).recover { [service] error in
            service.note(failedReading: error)
            return .respond(encoded(DomainAnswer(.failed)))
        }.flatMap { [settings] resolution in
            let recursors: NameRelay = NameRelay(recursors: settings.nameServers, settings.dns)
            switch resolution {
            case .respond(let bytes): return loop.makeSucceededFuture(bytes)
            case .forward:
                return recursors.ask(packet, isWhole: isWhole, on: loop).map {
                    $0 ?? encoded(DomainAnswer(.failed))
                }
            case .follow(let answer, let target):
                let lookup: AddressLookup = AddressLookup(
                    target, type: question.type, id: .random(in: 0 ... .max))
                return recursors.ask(lookup.packet, isWhole: false, on: loop).map { response in
                    var answer: DomainAnswer = answer
                    answer.found += AddressLookup.records(in: response ?? []).map { DomainAnswer.Found($0) }
                    return encoded(answer)
                }
            }
        }
    }

    private enum Resolution: Sendable {
        case respond([UInt8])
        /// The query goes to the recursors.
        case forward
        /// The response ends with a CNAME whose target the recursors resolve.
        case follow(DomainAnswer, DomainName)
    }

    /// Resolves on the event loop if that is cheap, and otherwise on the pool.
    private func withinBudget(
        on loop: any EventLoop,
        _ resolve: @escaping @Sendable (any OrderedReader, RequestBudget) throws -> Resolution
    ) -> EventLoopFuture<Resolution> {
        let budget = RequestBudget(onEventLoop: WorkAllowance(units: Self.eventLoopUnits))
        let result = Result { try budget.enforce { try service.read { try resolve($0, budget) } } }
        guard budget.exceeded != nil else { return loop.makeCompletedFuture(result) }
        let promise = loop.makePromise(of: Resolution.self)
        pool.run(in: .dns, resolve) { promise.completeWith($0) }
        return promise.futureResult
    }
}

extension DomainName {
    /// Whether it asks who has an address.
    fileprivate var isOfAddresses: Bool { labels.last?.lowercased() == "arpa" }
}
