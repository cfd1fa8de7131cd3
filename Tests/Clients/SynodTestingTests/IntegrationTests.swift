import SynodClient
import SynodTesting
import Testing

#if Logging && Metrics && Tracing && ServiceLifecycle && Configuration
    import Configuration
    import ConfigurationTesting
    import Foundation
    import InMemoryLogging
    import InMemoryTracing
    import Logging
    import MetricsTestKit
    import ServiceLifecycle

    /// Only the client's own package has these traits: `make client-tests`.
    @Suite("Package traits", .timeLimit(.minutes(2))) struct IntegrationTests {
        @Test("calls have spans and timers, and a lost lease is logged and counted")
        func telemetry() async throws {
            try await TestCluster.run { cluster in
                let (host, log, metrics, tracer) = (
                    cluster.addHost(), InMemoryLogHandler(), TestMetrics(), InMemoryTracer()
                )
                var settings = host.settings
                (settings.logger, settings.metricsFactory, settings.tracer) = (
                    Logger(label: "") { _ in log }, metrics, tracer
                )
                let client = try EtcdClient(settings)
                try await tracer.withSpan("request") { _ in _ = try await client.put("k", "secret") }
                let (put, request) = (tracer.finishedSpans[0], tracer.finishedSpans[1])
                #expect(put.operationName == "etcdserverpb.KV/Put" && put.parentSpanID == request.spanID)
                #expect(tracer.performedContextInjections.count == 1)
                _ = await failure {
                    try await client.withLock("l") { _ in
                        host.disconnect()
                        await cluster.advance(by: .seconds(10))
                    }
                }
                #expect(log.entries.map(\.message) == ["Lost a lease"])
                #expect(try metrics.expectCounter("synod_client_leases_lost_total").totalValue == 1)
                let dimensions = [("method", "etcdserverpb.KV/Put"), ("result", "ok")]
                #expect(
                    try metrics.expectTimer("synod_client_call_duration_seconds", dimensions).values.count
                        == 1)
                #expect(tracer.finishedSpans.contains { $0.status?.code == .error })
            }
        }

        @Test("services recover from lost leases, and give everything up at a graceful shutdown")
        func services() async throws {
            try await TestCluster.run { cluster in
                let (host, terms) = (cluster.addHost(), Shared(0))
                let (client, sessions) = (try host.makeClient(), RenewingCell(host.settings))
                let leader = LeaderService(client, election: "e", as: "anna") { _ in
                    terms.update { $0 += 1 }
                    try await untilCancelled()
                }
                let group = ServiceGroup(
                    services: [sessions, leader, RegistrationService(client, service: "web", at: "a:80")],
                    logger: Logger(label: ""))
                async let ran: Void = group.run()
                await cluster.settle()
                await host.expireLeases()
                #expect(try await client.count(.all) == 2 && terms.value == 2)
                try await sessions.cell.write("/ls/local/f", "")
                await group.triggerGracefulShutdown()
                try await ran
                #expect(try await client.count(.all) == 0)
            }
        }

        @Test("the provider passes swift-configuration's own suite")
        func compatibility() async throws {
            let client = try TestCluster().makeClient()
            let (magic, other) = (
                Data("magic".utf8).base64EncodedString(), Data("magic2".utf8).base64EncodedString()
            )
            let values = [
                "string": "Hello\n", "other/string": "\u{FEFF}Other Hello\r\n", "int": "42",
                "other/int": " 24\n", "double": "3.14",
                "other/double": "2.72", "bool": "True", "other/bool": "no", "bytes": "magic",
                "other/bytes": "magic2",
                "stringy/array": "Hello, World", "other/stringy/array": #"["Hello", "Swift"]"#,
                "inty/array": "[42,24]",
                "other/inty/array": "16,32", "doubly/array": "3.14,2.72", "other/doubly/array": "[0.9, 1.8]",
                "booly/array": "true,false", "other/booly/array": "[false,true,true]",
                "byteChunky/array": "\(magic),\(other)",
                "other/byteChunky/array": "\(magic),\(other),\(magic)",
            ]
            for (key, value) in values { try await client.put("config/" + key, value) }
            try await ProviderCompatTest(provider: try await EtcdConfigProvider(client, prefix: "config/"))
                .runTest()
        }

        @Test("the provider reloads changes, and keeps its values during an outage")
        func reloading() async throws {
            try await TestCluster.run { cluster in
                let (host, writer) = (cluster.addHost(), try cluster.makeClient())
                let provider = try await EtcdConfigProvider(try host.makeClient(), prefix: "config/")
                let config = ConfigReader(provider: provider)
                async let _ = provider.reload()
                try await config.watchInt(forKey: "http.port") { updates in
                    var ports = updates.makeAsyncIterator()
                    #expect(await ports.next(isolation: nil) == .some(nil))
                    for key in ["other", "http/port"] { try await writer.put("config/" + key, "80") }
                    #expect(await ports.next(isolation: nil) == 80)
                    host.disconnect()
                    try await writer.put("config/http/port", "81")
                    await cluster.advance(by: .seconds(30))
                    #expect(config.int(forKey: "http.port") == 80)
                    await host.reconnect()
                    #expect(await ports.next(isolation: nil) == 81)
                }
                #expect(throws: ClientError.self) { try config.requiredBool(forKey: "http.port") }
            }
        }
    }
#endif
