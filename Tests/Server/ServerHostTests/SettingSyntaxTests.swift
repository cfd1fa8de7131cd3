import Coordination
import Testing
import TextForms

@testable import CommandSupport
@testable import ServerConfiguration
@testable import ServerHost

@Suite("Settings as people type them") struct SettingSyntaxTests {
    private func values(_ arguments: [String], environment: [String: String] = [:], file: String = "") throws
        -> FlagValues
    {
        try FlagValues(arguments: arguments, environment: environment, prefix: "SYNOD") { _ in file }
    }

    private func quotas(_ lists: String...) throws -> [String] {
        try TenantLimits.prefixQuotas(values(lists.map { "--prefix-quota-bytes=\($0)" })).map {
            "\($0.label)|\($0.bytes)"
        }
    }

    @Test("durations have days and weeks, which the APIs do not")
    func durations() {
        for (text, go) in [
            "7d": "168h", "1.5d": "36h", "1w1d2h": "194h", " 1h 30 m\n": "90m", "-5s": "-5s", "0": "0s",
        ] {
            #expect(SettingDuration.nanoseconds(text) == GoDuration.nanoseconds(go), "\(text)")
        }
        for text in ["", "7", "d", "1M", "1y", "1d5", "1 0s", "1,5d", "1d-1h", "200000d"] {
            #expect(SettingDuration.nanoseconds(text) == nil, "\(text)")
        }
        #expect(GoDuration.nanoseconds("7d") == nil)
    }

    @Test("sizes have binary units, and ambiguous numbers are refused")
    func sizes() {
        let sizes: [String: Int] = [
            "+7": 7, "7B": 7, "100MB": 104_857_600, "1.5 kiB": 1536, "2Gi": 2_147_483_648,
        ]
        for (text, bytes) in sizes { #expect(ByteSize.bytes(text) == bytes, "\(text)") }
        for text in [
            "", "MB", "-1", "-1K", "1.000", "1,5G", "1 000", "1.2.3K", "1e6", "0.0001K", "9000000T", "1MBit",
        ] {
            #expect(ByteSize.bytes(text) == nil, "\(text)")
        }
    }

    @Test("every flag for a size or duration takes units, from all three sources")
    func sources() throws {
        for flag in serverFlags where flag.standing == .used && flag.kind != .limits {
            guard flag.kind == .duration || flag.name.hasSuffix("-bytes") else { continue }
            let (text, expected) = flag.kind == .duration ? ("1d", "24h0m0s") : ("1MB", "1048576")
            let variable = "SYNOD_" + ServerFlag.environmentSuffix(flag.name)
            #expect(try values(["--\(flag.name)=\(text)"])[flag.name] == expected)
            #expect(try values([], environment: [variable: text + "\n"])[flag.name] == expected)
            #expect(try values(["--config-file=f"], file: "\(flag.name): \(text)")[flag.name] == expected)
        }
        #expect(try values(["--quota-backend-bytes=-1"])["quota-backend-bytes"] == "-1")
    }

    @Test(
        "every separator gives both limits", arguments: [",", " ", "\t", ";", " ; ", "\n", "\r\n", ",\n  "])
    func separators(separator: String) throws {
        #expect(try quotas("etcd:a=1 KB\(separator)etcd:b = 2\(separator)") == ["etcd:a|1024", "etcd:b|2"])
    }

    @Test("names keep their spaces and equals signs, and quotes protect separators")
    func names() throws {
        #expect(try quotas("etcd:ann's a=b;c:d=1,etcd:id=7/=2") == ["etcd:ann's a=b;c:d|1", "etcd:id=7/|2"])
        #expect(try quotas(#"etcd:"a=1, b" = 2 etcd:'c'=3"#) == ["etcd:a=1, b|2", "etcd:c|3"])
        for text in [
            "etcd:a=1 b=2", "etcd:a=1x etcd:b=2", "etcd:a=1 000", "etcd:a=1,000", "etcd:'a=1,etcd:b=2",
        ] {
            #expect(throws: UsageError.self, "\(text)") { try quotas(text) }
        }
    }

    @Test("repeated limits add up, override the same name, and are cleared by an empty list")
    func repetition() throws {
        #expect(try quotas("etcd:a=1,etcd:b=2", "etcd:a=3") == ["etcd:b|2", "etcd:a|3"])
        #expect(try quotas("etcd:a=1", "") == [])
        let file = "api-quota-bytes: etcd=1\napi-quota-bytes: consul=2"
        #expect(try values(["--config-file=f"], file: file)["api-quota-bytes"] == "etcd=1,consul=2")
    }

    @Test("a repeated flag can make exceptions to an earlier wildcard")
    func exception() throws {
        let flags = ["address:*=9,principal:*=5", "principal:root=0,principal:r*=7"]
        let merged = try values(flags.map { "--client-rate-limits=\($0)" })
        #expect(merged["client-rate-limits"] == "address:*=9,principal:root=0,principal:r*=7,principal:*=5")
    }

    @Test("a rate limit inside an earlier block is reported")
    func shadowedBlock() throws {
        var notices: [String] = []
        let flag = "--client-rate-limits=address:10.0.0.6=0,address:10.0.0.0/8=5,address:10.0.0.7=0"
        _ = try TenantLimits.rateLimits(values([flag]), notices: &notices)
        #expect(notices.count == 1 && notices[0].hasPrefix("--client-rate-limits: address:10.0.0.7:"))
    }

    @Test("trimming never turns a protection off")
    func blanks() {
        #expect(SettingList.items("a,\r\n b\nc, ") == ["a", "b", "c"])
        #expect(SettingList.items("\n") == [""])
        #expect(["\u{FEFF}a\r\n", "\n"].map(Secrets.token) == ["a", "\n"])
    }
}
