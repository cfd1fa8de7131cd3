import Coordination
import Testing

@testable import AdminAPI

@Suite("A member's own checks") struct DoctorTests {
    private func findings(_ change: (inout MemberReport) -> Void) -> [String] {
        var report = MemberReport(
            status: ServiceStatus(), metrics: [], quotaBytes: 2 << 30, configuration: MemberConfiguration())
        change(&report)
        return report.findings.map { "\($0.severity) \($0.check)" }
    }

    private func gauge(_ name: String, _ value: Double, _ label: String? = nil) -> ServiceMetric {
        ServiceMetric(name: name, labels: label.map { [("label", $0)] } ?? [], value: .gauge(value))
    }

    @Test("a healthy member has no findings")
    func healthy() { #expect(findings { _ in } == []) }

    @Test("space is reported before it runs out")
    func space() {
        #expect(
            findings { ($0.status.storeBytes, $0.status.storeBytesInUse) = (1700 << 20, 1700 << 20) } == [
                "warning store-quota"
            ])
        #expect(
            findings { ($0.status.storeBytes, $0.status.storeBytesInUse) = (1 << 30, 1 << 20) } == [
                "warning fragmentation"
            ])
        #expect(findings { $0.configuration.freeDiskBytes = 1 << 20 } == ["warning disk-space"])
        let full = [gauge("storage_quota_bytes", 100, "consul"), gauge("storage_usage_bytes", 100, "consul")]
        #expect(findings { $0.metrics = full } == ["error api-quota"])
    }

    @Test("history is reported only if etcd has some and nothing compacts it")
    func history() {
        let usage = [gauge("storage_usage_bytes", 5e6, "etcd")]
        #expect(findings { ($0.status.revision, $0.metrics) = (20_000, usage) } == ["warning history"])
        #expect(findings { $0.status.revision = 20_000 } == [])
        #expect(
            findings { ($0.status.revision, $0.status.compactRevision, $0.metrics) = (20_000, 5, usage) }
                == [])
        #expect(
            findings {
                ($0.status.revision, $0.metrics, $0.configuration.compactsAutomatically) = (
                    20_000, usage, true
                )
            } == [])
    }

    @Test("a disk is slow if more than one in a hundred fsyncs is")
    func slowDisk() {
        func histogram(fast: UInt64) -> [ServiceMetric] {
            let value = ServiceMetric.Value.histogram(
                bounds: [0.064, 0.128], counts: [fast, 1000], count: 1000, sum: 1)
            return [ServiceMetric(name: "wal_sync_seconds", value: value)]
        }
        #expect(findings { $0.metrics = histogram(fast: 990) } == [])
        #expect(findings { $0.metrics = histogram(fast: 989) } == ["warning slow-disk"])
    }

    @Test("a certificate is a warning within 30 days of its end, and an error within 7")
    func certificates() {
        let found = [31, 29, 6, -1].map { days in
            findings { $0.metrics = [gauge("certificate_expiry_days", days, "a.pem")] }
        }
        #expect(found == [[], ["warning certificate"], ["error certificate"], ["error certificate"]])
    }
}
