import Coordination
import DNS
import Glibc
import NIOCore

/// Answers questions about names by the catalog.
struct NameAnswers {
    let reader: SeenCatalog
    let index: CatalogIndex
    let access: AccessDesk
    let datacenter: String
    /// The node that answers.
    let own: String
    /// Seconds since 1970, by which other name servers see that something has changed.
    let serial: UInt32
    let settings: DNSSettings
    /// The domain of the names in the response.
    let domain: DomainName
    /// More records than this cannot be part of the response.
    var mostRecords: Int = .max

    private typealias Query = (name: DomainName, type: RecordType)

    /// CNAMEs in the catalog may form a loop.
    private static let maxAliasDepth: Int = 3

    /// Follows CNAMEs as far as the catalog knows their targets (RFC 1034, 4.3.2).
    func answer(to question: DomainQuestion) throws -> DomainAnswer {
        var answer: DomainAnswer = try lookUp((question.name, question.type))
        for _ in 0..<Self.maxAliasDepth {
            guard let target: DomainName = answer.unresolvedAlias(for: question), !settings.isForeign(target)
            else { break }
            let found: [DomainAnswer.Found] = try lookUp((target, question.type)).found
            if found.isEmpty { break }
            answer.found += found
        }
        return answer
    }

    private func lookUp(_ question: Query) throws -> DomainAnswer {
        let meaning = NameMeaning(
            question.name, datacenter: datacenter, domain: settings.domain(for: question.name))
        if meaning == .foreign {
            var answer = DomainAnswer(.refused)
            answer.isAuthoritative = false
            return answer
        }
        if question.type == .transfer { return DomainAnswer(.notServed) }
        if case .owner(let address) = meaning { return try owner(of: address, question) }
        if question.type == .authority || question.type == .nameServer { return try servers(question.type) }
        switch meaning {
        case .service(let name, let tag): return try service(name, tag, question)
        case .node(let name): return try node(name, question)
        case .query(let name):
            guard let kept = try reader.all.query(named: name) else { return nothing(.noSuchName) }
            // Resolvers may change the letter case, which must not matter to a template's pattern.
            let prepared = try PreparedQuery(kept, askedAs: name.lowercased(), within: reader.budget)
            let instances = try prepared.instances(in: try access.reader(for: prepared, of: reader), own: own)
            return answer(instances, question, seconds: prepared.ttl(default: settings))
        case .address(let bytes):
            var answer = DomainAnswer()
            answer.found = [.init(DomainRecord(question.name, .address(bytes), seconds: settings.nodeTTL))]
            return answer
        case .brokenAddress: return DomainAnswer()
        case .nothing, .owner, .foreign: return nothing(.noSuchName)
        }
    }

    // MARK: The domain itself

    private var authority: DomainRecord {
        DomainRecord(
            domain,
            .authority(
                server: DomainName(["ns"] + domain.labels),
                mailbox: DomainName(["hostmaster"] + domain.labels), serial: serial,
                times: settings.soaTimes), seconds: settings.soaTimes.last ?? 0)
    }

    private func nothing(_ code: DomainAnswer.Code) -> DomainAnswer {
        var answer = DomainAnswer(code)
        answer.authority = [authority]
        return answer
    }

    private func servers(_ type: RecordType) throws -> DomainAnswer {
        var answer = DomainAnswer()
        let nodes = try reader.offers(of: MemberNodes.service).map(\.node)
        let servers = nodes.map { DomainRecord(domain, .nameServer(name(of: $0)), seconds: settings.nodeTTL) }
        answer.additional = nodes.compactMap { node in
            Self.address(node.address).map {
                DomainRecord(name(of: node), .address($0), seconds: settings.nodeTTL)
            }
        }
        if type == .authority {
            answer.found = [.init(authority)]
            answer.authority = servers
        } else {
            answer.found = servers.map { .init($0) }
        }
        return answer
    }

    private func name(of node: CatalogNode) -> DomainName {
        DomainName(DomainName(node.name).labels + ["node", datacenter] + domain.labels)
    }

    /// Nil where the text is a host's name.
    static func address(_ text: String) -> [UInt8]? {
        var ipv4: in_addr = in_addr()
        if inet_pton(AF_INET, text, &ipv4) == 1 { return withUnsafeBytes(of: ipv4) { Array($0) } }
        guard let address = try? SocketAddress(ipAddress: text, port: 0) else { return nil }
        switch address {
        case .v4(let address): return withUnsafeBytes(of: address.address.sin_addr) { Array($0) }
        case .v6(let address): return withUnsafeBytes(of: address.address.sin6_addr) { Array($0) }
        case .unixDomainSocket: return nil
        }
    }

    // MARK: Nodes

    private func node(_ name: String, _ question: Query) throws -> DomainAnswer {
        guard let node = try reader.node(name) else { return nothing(.noSuchName) }
        var answer = DomainAnswer()
        let texts = Self.texts(of: node, question.name)
        guard [.address, .address6, .any, .text].contains(question.type) else { return answer }
        if question.type != .text, let record = record(question.name, node.address, question.type) {
            answer.found = [.init(record)]
        }
        if question.type == .text || question.type == .any {
            answer.found += texts.map { .init($0) }
        } else if settings.addsNodeMeta {
            answer.additional = texts
        }
        return answer.withTTL(settings.nodeTTL)
    }

    /// What is known of a node: `NAME=VALUE`, and the value alone where the name says that it is a text of this kind.
    private static func texts(of node: CatalogNode, _ name: DomainName) -> [DomainRecord] {
        (node.meta ?? []).map { pair in
            let isAlone = pair.name.lowercased().hasPrefix("rfc1035-")
            return DomainRecord(
                name, .text(Array((isAlone ? pair.value : "\(pair.name)=\(pair.value)").utf8)))
        }
    }

    /// Nil where the address is of another kind than the type that is asked for.
    private func record(_ name: DomainName, _ address: String, _ type: RecordType) -> DomainRecord? {
        guard let bytes = Self.address(address) else {
            return address.isEmpty ? nil : DomainRecord(name, .alias(DomainName(address)))
        }
        let record = DomainRecord(name, .address(bytes))
        return [.any, record.type].contains(type) ? record : nil
    }

    // MARK: Services

    /// Those that are well, in an order by chance, so that clients share them.
    private func service(_ name: String, _ tag: String?, _ question: Query) throws -> DomainAnswer {
        let instances: InstanceReader = InstanceReader(of: name, in: reader, using: index)
        let (tags, seconds): ([String], UInt32) = (tag.map { [$0] } ?? [], settings.ttl(ofService: name))
        var found: [ServiceInstance] = []
        var early: DomainAnswer?
        // One record too many shows that the response is truncated.
        var wanted: Int = mostRecords
        try instances.visitShuffled(expecting: mostRecords) { node, service in
            guard service.has(tags: tags) else { return true }
            // Only a check that does not pass affects a record: it removes it, or changes its weight.
            let failing: [CheckRow] = try instances.failingChecks(of: service)
            guard failing.areWell(onlyPassing: settings.onlyPassing) else { return true }
            found.append(
                ServiceInstance(
                    node: try node.decoded(), service: try service.decoded(),
                    checks: try failing.map { try $0.decoded() }))
            guard found.count > wanted else { return true }
            let answer: DomainAnswer = self.answer(found, question, seconds: seconds)
            let isFull: Bool =
                answer.found.count > mostRecords
                || answer.found.count == settings.addressLimit
                    && [.address, .address6].contains(answer.found.first?.record.type)
            if isFull { early = answer } else { wanted = 2 * found.count }
            return !isFull
        }
        return early ?? answer(found, question, seconds: seconds)
    }

    private func answer(_ instances: [ServiceInstance], _ question: Query, seconds: UInt32)
        -> DomainAnswer
    {
        guard !instances.isEmpty else { return nothing(.noSuchName) }
        var answer = DomainAnswer()
        // A response must not repeat a record (RFC 2181, 5).
        var seen: Set<DomainRecord.Data> = []
        if question.type == .service {
            seen.reserveCapacity(instances.count)
            answer.found = instances.map { place(of: $0, question.name) }.filter {
                seen.insert($0.record.data).inserted
            }
        } else {
            // Texts are asked for by whoever wants to see anything.
            let type = question.type == .text ? .any : question.type
            let records: [DomainRecord] = instances.compactMap { (instance: ServiceInstance) in
                let own: DomainRecord? = record(question.name, instance.address, type)
                // A service that advertises its own DNS name is reached at its node.
                return own?.data == .alias(question.name)
                    ? record(question.name, instance.node.address, type) : own
            }
            // A name may not have addresses and another name.
            let addresses = records.filter { $0.type != .alias && seen.insert($0.data).inserted }
                .prefix(settings.addressLimit > 0 ? settings.addressLimit : .max)
            let aliases = records.filter { $0.type == .alias }.prefix(1)
            answer.found = (addresses.isEmpty ? aliases : addresses).map { .init($0) }
        }
        guard !answer.found.isEmpty else { return nothing(.done) }
        return answer.withTTL(seconds)
    }

    private func place(of instance: ServiceInstance, _ name: DomainName) -> DomainAnswer.Found {
        let bytes = Self.address(instance.address)
        let target: DomainName
        if let bytes, !instance.service.address.isEmpty {
            let digits = bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
            target = DomainName([digits, "addr", datacenter] + domain.labels)
        } else {
            target = bytes == nil ? DomainName(instance.address) : self.name(of: instance.node)
        }
        let record = DomainRecord(
            name,
            .service(
                priority: 1, weight: UInt16(clamping: instance.weight),
                port: UInt16(clamping: instance.service.port), target: target))
        let address = bytes.map { [DomainRecord(target, .address($0))] } ?? []
        let texts: [DomainRecord] =
            settings.addsNodeMeta && instance.node.meta?.isEmpty == false
            ? Self.texts(of: instance.node, self.name(of: instance.node)) : []
        return .init(record, additional: address + texts)
    }

    // MARK: Addresses

    private func owner(of address: [UInt8], _ question: Query) throws -> DomainAnswer {
        var answer = DomainAnswer()
        if let node = try index.node(withAddress: address, in: reader) {
            answer.found = [.init(DomainRecord(question.name, .pointer(name(of: node))))]
            return answer
        }
        guard let service = try index.service(withAddress: address, in: reader) else {
            return nothing(.noSuchName)
        }
        let name = DomainName(DomainName(service.name).labels + ["service", datacenter] + domain.labels)
        answer.found = [.init(DomainRecord(question.name, .pointer(name)))]
        return answer
    }
}

extension DomainAnswer {
    /// The target of a final CNAME in the response to an address query, unless it leads back into the response.
    func unresolvedAlias(for question: DomainQuestion) -> DomainName? {
        guard [.address, .address6].contains(question.type),
            case .alias(let target)? = found.last?.record.data
        else { return nil }
        return found.contains { $0.record.name == target } ? nil : target
    }

    fileprivate func withTTL(_ seconds: UInt32) -> DomainAnswer {
        guard seconds > 0 else { return self }
        func lasting(_ record: DomainRecord) -> DomainRecord {
            DomainRecord(record.name, record.data, seconds: seconds)
        }
        var answer: DomainAnswer = self
        answer.found = found.map { Found(lasting($0.record), additional: $0.additional.map(lasting)) }
        answer.additional = additional.map(lasting)
        return answer
    }
}
