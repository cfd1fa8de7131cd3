import Testing

@testable import CommandSupport
@testable import ServerConfiguration
@testable import ServerHost

/// Clusters whose first members a domain lists.
@Suite struct DiscoveryTests {
    private static let records = ServiceRecords(
        look: { name throws(UsageError) in
            guard name == "_etcd-server-blue._tcp.example.org" else {
                throw UsageError(message: "lookup \(name): no such host")
            }
            return [.init(host: "a.example.org", port: 2380), .init(host: "b.example.org", port: 2380)]
        }, addresses: { $0.hasPrefix("b.") || $0 == "10.0.0.2" ? ["10.0.0.2"] : ["10.0.0.1"] })

    private func settings(_ arguments: String...) throws(UsageError) -> ServeSettings {
        let values = try FlagValues(arguments: arguments, environment: [:], prefix: "SYNOD") {
            path throws(UsageError) in throw UsageError(message: path)
        }
        return try ServeSettings(values, records: Self.records)
    }

    @Test("a member finds itself among them by its name or its address, and the others get numbers")
    func found() throws {
        for host in ["b.example.org", "10.0.0.2"] {
            let it = try settings(
                "--name=two", "--discovery-srv=example.org", "--discovery-srv-name=blue",
                "--listen-peer-urls=http://10.0.0.2:2380", "--initial-advertise-peer-urls=http://\(host):2380"
            )
            #expect(it.server.initialCluster.map(\.name) == ["0", "two"])
            #expect(it.server.initialCluster.flatMap(\.peerURLs).contains("http://a.example.org:2380"))
        }
    }

    @Test("a domain that lists nobody, and two lists at once, are refused")
    func refused() {
        func complaint(_ arguments: String...) -> String {
            do throws(UsageError) {
                _ = try ServeSettings(
                    FlagValues(arguments: arguments, environment: [:], prefix: "SYNOD") {
                        path throws(UsageError) in throw UsageError(message: path)
                    }, records: Self.records)
                return ""
            } catch { return error.message }
        }
        #expect(
            complaint("--discovery-srv=example.org").contains(
                "lookup _etcd-server._tcp.example.org: no such host"))
        #expect(
            complaint("--discovery-srv=example.org", "--initial-cluster=default=http://localhost:2380")
                .contains("multiple discovery or bootstrap flags are set"))
    }

    @Test("an answer of a name server is read, compressed names and all, and a cut one gives nothing")
    func message() {
        // One question for `s.x`, and one answer: priority 1, weight 2, port 2380, `h.x`, whose `x` stands in the question.
        let question: [UInt8] = [1, 0x73, 1, 0x78, 0, 0, 33, 0, 1]
        let header: [UInt8] = [0, 7, 0x81, 0x80, 0, 1, 0, 1, 0, 0, 0, 0]
        let record: [UInt8] =
            [0xC0, 12, 0, 33, 0, 1, 0, 0, 0, 60, 0, 10, 0, 1, 0, 2, 0x09, 0x4C, 1, 0x68, 0xC0, 14]
        let answer = header + question + record
        #expect(ServiceRecords.targets(in: answer) == [.init(host: "h.x", port: 2380)])
        for count in 0..<answer.count { #expect(ServiceRecords.targets(in: Array(answer[..<count])).isEmpty) }
    }
}
