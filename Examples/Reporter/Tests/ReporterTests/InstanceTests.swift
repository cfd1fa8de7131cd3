import Logging
import ServiceLifecycle
import SynodClient
import SynodTesting
import Testing

@testable import Reporter

func start(_ address: String, on host: TestHost, in cluster: TestCluster) async throws -> (
    Instance, ServiceGroup
) {
    let instance = try await Instance(at: address, settings: host.settings, clock: cluster.clock)
    let group = ServiceGroup(services: instance.services, logger: Logger(label: address))
    cluster.start { try await group.run() }
    await cluster.settle()
    return (instance, group)
}

@Test func anotherInstanceTakesOverFromOneThatIsCutOff() async throws {
    try await TestCluster.run { cluster in
        let host = cluster.addHost()
        _ = try await start("a:80", on: host, in: cluster)
        let (second, _) = try await start("b:80", on: cluster.addHost(), in: cluster)
        #expect(try await second.status().report?.author == "a:80")

        host.disconnect()
        await cluster.advance(by: .seconds(6))
        let status = try await second.status()
        #expect(status.report?.author == "b:80" && status.instances == ["b:80"])

        await host.reconnect()
        #expect(try await second.status().instances == ["a:80", "b:80"])
    }
}

@Test func theNextReportHasTheNewTitle() async throws {
    try await TestCluster.run { cluster in
        let (instance, _) = try await start("a:80", on: cluster.addHost(), in: cluster)
        try await cluster.makeClient().put("reporter/config/title", "Sales")
        await cluster.advance(by: .seconds(1))
        #expect(try await instance.status().report == Report(number: 2, author: "a:80", title: "Sales"))
    }
}

@Test func aGracefulShutdownHandsOverAtOnce() async throws {
    try await TestCluster.run { cluster in
        let (_, first) = try await start("a:80", on: cluster.addHost(), in: cluster)
        let (second, _) = try await start("b:80", on: cluster.addHost(), in: cluster)
        await first.triggerGracefulShutdown()
        await cluster.settle()
        let status = try await second.status()
        #expect(status.leader == "b:80" && status.instances == ["b:80"])
    }
}
