import Coordination
import DNS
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

    func answer(to question: DomainQuestion) throws -> DomainAnswer {
        let meaning = NameMeaning(question.name, datacenter: datacenter)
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
            let prepared = try PreparedQuery(kept, askedAs: name, within: reader.budget)
            let instances = try prepared.instances(in: try access.reader(for: prepared, of: reader), own: own)
            return answer(instances, question, seconds: prepared.seconds)
        case .address(let bytes):
            var answer = DomainAnswer()
            answer.found = [.init(DomainRecord(question.name, .address(bytes)))]
            return answer
        case .brokenAddress: return DomainAnswer()
        case .nothing, .owner, .foreign: return nothing(.noSuchName)
        }
    }

    // MARK: The domain itself

    private var authority: DomainRecord {
        DomainRecord(
            NameMeaning.domain,
            .authority(
                server: DomainName("ns.consul"), mailbox: DomainName("hostmaster.consul"), serial: serial,
                times: [3600, 600, 86400, 0]))
    }

    private func nothing(_ code: DomainAnswer.Code) -> DomainAnswer {
        var answer = DomainAnswer(code)
        answer.authority = [authority]
        return answer
    }

    private func servers(_ type: RecordType) throws -> DomainAnswer {
        var answer = DomainAnswer()
        let nodes = try reader.all.offers(of: MemberNodes.service).map(\.node)
        let servers = nodes.map { DomainRecord(NameMeaning.domain, .nameServer(name(of: $0))) }
        answer.additional = nodes.compactMap { node in
            Self.address(node.address).map { DomainRecord(name(of: node), .address($0)) }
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
        DomainName(
            node.name.split(separator: ".").map(String.init) + ["node", datacenter]
                + NameMeaning.domain.labels)
    }

    /// Nil where the text is a host's name.
    static func address(_ text: String) -> [UInt8]? {
        guard let address = try? SocketAddress(ipAddress: text, port: 0) else { return nil }
        switch address {
        case .v4(let address): return withUnsafeBytes(of: address.address.sin_addr) { Array($0) }
        case .v6(let address): return withUnsafeBytes(of: address.address.sin6_addr) { Array($0) }
        case .unixDomainSocket: return nil
        }
    }

    // MARK: Nodes

    private func node(_ name: String, _ question: DomainQuestion) throws -> DomainAnswer {
        guard let node = try reader.node(name) else { return nothing(.noSuchName) }
        var answer = DomainAnswer()
        let texts = Self.texts(of: node, question.name)
        guard [.address, .address6, .any, .text].contains(question.type) else { return answer }
        if question.type != .text, let record = record(question.name, node.address, question.type) {
            answer.found = [.init(record)]
        }
        if question.type == .text || question.type == .any {
            answer.found += texts.map { .init($0) }
        } else {
            answer.additional = texts
        }
        return answer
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
    private func service(_ name: String, _ tag: String?, _ question: DomainQuestion) throws -> DomainAnswer {
        let found = try reader.instances(of: name).filter { instance in
            instance.isWell() && tag.map { ConsulCall.has(instance.service, tags: [$0]) } ?? true
        }
        return answer(found.shuffled(), question, seconds: 0)
    }

    private func answer(_ instances: [ServiceInstance], _ question: DomainQuestion, seconds: UInt32)
        -> DomainAnswer
    {
        guard !instances.isEmpty else { return nothing(.noSuchName) }
        var answer = DomainAnswer()
        if question.type == .service {
            answer.found = instances.map { place(of: $0, question.name) }
        } else {
            // Texts are asked for by whoever wants to see anything.
            let type = question.type == .text ? .any : question.type
            let records = instances.compactMap { record(question.name, $0.address, type) }
            // A name may not have addresses and another name.
            let addresses = records.filter { $0.type != .alias }
            let aliases = records.filter { $0.type == .alias }.prefix(1)
            answer.found = (addresses.isEmpty ? Array(aliases) : addresses).map { .init($0) }
        }
        guard !answer.found.isEmpty else { return nothing(.done) }
        answer.found = answer.found.map { found in
            func lasting(_ record: DomainRecord) -> DomainRecord {
                DomainRecord(record.name, record.data, seconds: seconds)
            }
            return .init(lasting(found.record), additional: found.additional.map(lasting))
        }
        return answer
    }

    private func place(of instance: ServiceInstance, _ name: DomainName) -> DomainAnswer.Found {
        let bytes = Self.address(instance.address)
        let target: DomainName
        if let bytes, !instance.service.address.isEmpty {
            let digits = bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
            target = DomainName([digits, "addr", datacenter] + NameMeaning.domain.labels)
        } else {
            target = bytes == nil ? DomainName(instance.address) : self.name(of: instance.node)
        }
        let record = DomainRecord(
            name,
            .service(
                priority: 1, weight: UInt16(clamping: instance.weight),
                port: UInt16(clamping: instance.service.port), target: target))
        let address = bytes.map { [DomainRecord(target, .address($0))] } ?? []
        return .init(
            record, additional: address + Self.texts(of: instance.node, self.name(of: instance.node)))
    }

    // MARK: Addresses

    private func owner(of address: [UInt8], _ question: DomainQuestion) throws -> DomainAnswer {
        var answer = DomainAnswer()
        if let node = try index.node(withAddress: address, in: reader) {
            answer.found = [.init(DomainRecord(question.name, .pointer(name(of: node))))]
            return answer
        }
        guard let service = try index.service(withAddress: address, in: reader) else {
            return nothing(.noSuchName)
        }
        let name = DomainName([service.name, "service", datacenter] + NameMeaning.domain.labels)
        answer.found = [.init(DomainRecord(question.name, .pointer(name)))]
        return answer
    }
}
