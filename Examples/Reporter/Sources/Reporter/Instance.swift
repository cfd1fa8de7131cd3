import Configuration
import ServiceLifecycle
import SynodClient

struct Report: Codable, Equatable {
    var number: Int = 0
    var author: String = ""
    var title: String = ""
}

/// One process of the service. Whichever instance leads writes a report at intervals.
struct Instance: Sendable {
    let address: String
    let etcd: EtcdClient
    let provider: EtcdConfigProvider
    let clock: any Clock<Duration>

    init(at address: String, settings: ClientSettings, clock: any Clock<Duration> = .continuous) async throws
    {
        var settings: ClientSettings = settings
        settings.keyPrefix = "reporter/"
        etcd = try EtcdClient(settings)
        provider = try await EtcdConfigProvider(etcd, prefix: "config/")
        (self.address, self.clock) = (address, clock)
    }

    func writeReports(with token: FencingToken) async throws {
        let config = ConfigReader(provider: provider)
        while true {
            try await etcd.update("report", initial: Report(), fencedBy: token) { report in
                report.number += 1
                report.author = address
                report.title = config.string(forKey: "title", default: "Untitled")
            }
            try await clock.sleep(for: .seconds(max(1, config.int(forKey: "interval", default: 1))))
        }
    }

    var services: [any Service] {
        [
            provider,
            LeaderService(etcd, election: "leader", as: address, ttl: .seconds(5), writeReports),
            RegistrationService(etcd, service: "instances", at: address, ttl: .seconds(5)),
        ]
    }
}
