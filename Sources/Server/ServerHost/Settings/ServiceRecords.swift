import CResolver
import CommandSupport
import Glibc

/// What the domain name system says of a service: RFC 2782, asked of the resolver of the machine.
struct ServiceRecords: Sendable {
    struct Target: Hashable, Sendable {
        var host: String
        var port: UInt16
    }

    /// Throws a sentence where there is no answer.
    var look: @Sendable (_ name: String) throws(UsageError) -> [Target] = Self.ask
    /// The addresses of a host, for telling whose it is; none where there is no answer.
    var addresses: @Sendable (_ host: String) -> Set<String> = Self.resolve

    private static let answerBytes = 65_536

    @Sendable private static func ask(_ name: String) throws(UsageError) -> [Target] {
        var answer = [UInt8](repeating: 0, count: answerBytes)
        let count = res_query(
            name, Int32(ns_c_in.rawValue), Int32(ns_t_srv.rawValue), &answer, Int32(answer.count))
        guard count > 0 else { throw UsageError(message: "lookup \(name): no such host") }
        return targets(in: Array(answer.prefix(Int(count))))
    }

    /// Of a message as RFC 1035 has it; what cannot be read is passed over.
    static func targets(in answer: [UInt8]) -> [Target] {
        answer.withUnsafeBufferPointer { bytes in
            var message = ns_msg()
            guard let start = bytes.baseAddress, ns_initparse(start, Int32(bytes.count), &message) == 0 else {
                return []
            }
            return (0..<Int32(message._counts.1)).compactMap { index in
                var record = ns_rr()
                guard ns_parserr(&message, ns_s_an, index, &record) == 0,
                    UInt32(record.type) == ns_t_srv.rawValue,
                    record.rdlength > 6, let data = record.rdata
                else { return nil }
                var name = [CChar](repeating: 0, count: 1025)
                // Behind priority, weight and port.
                guard dn_expand(start, start + bytes.count, data + 6, &name, Int32(name.count)) > 0 else {
                    return nil
                }
                let host = name.withUnsafeBufferPointer { String(cString: $0.baseAddress!) }
                return Target(host: host, port: UInt16(data[4]) << 8 | UInt16(data[5]))
            }
        }
    }

    @Sendable private static func resolve(_ host: String) -> Set<String> {
        var (hints, found) = (addrinfo(), nil as UnsafeMutablePointer<addrinfo>?)
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        guard getaddrinfo(host, nil, &hints, &found) == 0 else { return [] }
        defer { freeaddrinfo(found) }
        var addresses: Set<String> = []
        var next = found
        while let entry = next {
            var text = [CChar](repeating: 0, count: Int(NI_MAXHOST))
            let isShown = getnameinfo(
                entry.pointee.ai_addr, entry.pointee.ai_addrlen, &text, socklen_t(text.count), nil, 0,
                NI_NUMERICHOST)
            if isShown == 0 {
                addresses.insert(text.withUnsafeBufferPointer { String(cString: $0.baseAddress!) })
            }
            next = entry.pointee.ai_next
        }
        return addresses
    }
}

/// The first members of a cluster as a domain lists them, which is what `--discovery-srv` asks for.
struct DiscoveredMembers {
    var domain: String
    /// Behind a hyphen at the end of the service's name.
    var suffix: String

    /// `name=url,…` as `--initial-cluster` has it. Who has one of the own peer URLs has the own name, and the others have
    /// numbers for names until they publish their own. Throws where the domain lists nobody.
    func initialCluster(
        own name: String, at peerURLs: [ServerURL], _ records: ServiceRecords
    ) throws(UsageError) -> String {
        var members: [String] = []
        var failures: [String] = []
        var nameless = 0
        for (service, scheme) in [("etcd-server-ssl", "https"), ("etcd-server", "http")] {
            let query = "_\(service)\(suffix.isEmpty ? "" : "-\(suffix)")._tcp.\(domain)"
            let targets: [ServiceRecords.Target]
            do { targets = try records.look(query) } catch {
                failures.append(error.message)
                continue
            }
            for target in targets {
                let addresses = records.addresses(target.host)
                let own = peerURLs.first {
                    $0.port == target.port
                        && ($0.host == target.host || !addresses.isDisjoint(with: records.addresses($0.host)))
                }
                let host = target.host.contains(":") ? "[\(target.host)]" : target.host
                let url = "\(scheme)://\(host):\(target.port)"
                guard let own else {
                    members.append("\(nameless)=\(url)")
                    nameless += 1
                    continue
                }
                guard own.isEncrypted == (scheme == "https") else {
                    throw UsageError(
                        message:
                            "--discovery-srv: \(query) lists this member at \(url), but its peer URL "
                            + "is \(own.text); the schemes must match"
                    )
                }
                // Its own word for it: members know each other by these texts.
                members.append("\(name)=\(url)")
            }
        }
        guard !members.isEmpty else {
            throw UsageError(message: "--discovery-srv: " + failures.joined(separator: "; "))
        }
        return members.joined(separator: ",")
    }
}
