import Foundation
import Testing
import TextForms

@testable import CommandSupport
@testable import ServerCommands
@testable import ServerConfiguration
@testable import ServerHost

private func values(
    _ arguments: [String] = [], environment: [String: String] = [:], file: String? = nil,
    prefix: String = "SYNOD"
) throws(UsageError) -> FlagValues {
    try FlagValues(arguments: arguments, environment: environment, prefix: prefix) {
        path throws(UsageError) in
        guard let file else { throw UsageError(message: "cannot read \(path)") }
        return file
    }
}

private func complaint(_ body: () throws -> Void) -> UsageError? {
    do { try body() } catch { return error as? UsageError }
    return nil
}

@Suite struct GoSyntaxTests {
    @Test("one dash or two, a value after a blank or an equals sign, and the last one wins")
    func forms() throws {
        #expect(try values(["-name", "a"])["name"] == "a")
        #expect(try values(["--name=a"])["name"] == "a")
        #expect(try values(["--name", "a", "-name=b"])["name"] == "b")
        #expect(try values(["--name="])["name"] == "")
        #expect(try values(["--initial-cluster=a=http://h:1"])["initial-cluster"] == "a=http://h:1")
    }

    @Test("a truth value may stand alone and never takes the next word")
    func booleans() throws {
        #expect(try values(["--unsafe-no-fsync", "--name", "x"])["unsafe-no-fsync"] == "true")
        #expect(try values(["--unsafe-no-fsync=false"])["unsafe-no-fsync"] == "false")
        #expect(
            complaint { _ = try values(["--unsafe-no-fsync", "false"]) }?.message
                == "'false' is not a valid flag")
        #expect(complaint { _ = try values(["--unsafe-no-fsync=maybe"]) }?.exitCode == 2)
    }

    @Test("an unknown flag is refused by its name, and so is a flag without its value")
    func unknown() {
        #expect(
            complaint { _ = try values(["--nmae=x"]) }
                == UsageError(
                    message: "flag provided but not defined: -nmae; did you mean --name?", exitCode: 2))
        #expect(
            complaint { _ = try values(["--name"]) }
                == UsageError(message: "flag needs an argument: -name", exitCode: 2))
        #expect(complaint { _ = try values(["---name=x"]) }?.message == "bad flag syntax: ---name=x")
    }

    @Test(
        "durations have Go's form",
        arguments: [
            ("300ms", 300_000_000), ("1h30m", 5_400_000_000_000), ("1.5s", 1_500_000_000), ("0", 0),
            ("-2s", -2_000_000_000),
        ])
    func durations(text: String, nanoseconds: Int64) {
        #expect(GoDuration.nanoseconds(text) == nanoseconds)
    }

    @Test(
        "what is no duration is none", arguments: ["", "5", "s", "1x", "1h 2m", ".", "1..2s", "999999999h9"])
    func noDurations(text: String) { #expect(GoDuration.nanoseconds(text) == nil) }

    @Test("a socket file is named whole, also where its name looks like an address")
    func socketFiles() throws {
        for (text, path) in [
            ("unix://localhost:2379", "localhost:2379"), ("unix:///run/synod.sock", "/run/synod.sock"),
            ("unix://a/b", "a/b"),
        ] {
            let url = try ServerURL(text)
            #expect(url.socketPath == path)
            #expect(url.text == text)
            #expect(url.canBeBound)
        }
        #expect(complaint { _ = try ServerURL("unix://") } != nil)
        #expect(complaint { _ = try ServerURL("unix:///\(String(repeating: "x", count: 107))") } != nil)
        let secret = try ServerURL("unixs://a")
        #expect(secret.isEncrypted && secret.text == "unixs://a" && secret.socketPath == "a")
    }

    @Test("a URL has a scheme, a host and a port, and nothing else")
    func urls() throws {
        #expect(try ServerURL("http://127.0.0.1:2379").text == "http://127.0.0.1:2379")
        #expect(try ServerURL("http://[::1]:2379/").text == "http://[::1]:2379")
        #expect(try ServerURL("http://[::1]:2379").host == "::1")
        for bad in [
            "127.0.0.1:2379", "http://127.0.0.1", "http://h:99999", "http://h:1/path", "ftp://h:1",
            "http://::1:2",
            "http://[::1]",
        ] {
            #expect(complaint { _ = try ServerURL(bad) } != nil, "\(bad)")
        }
    }
}

@Suite struct FlagSourceTests {
    @Test("the environment sets what the command line does not")
    func environment() throws {
        let both = try values(
            ["--name=a"], environment: ["SYNOD_DATA_DIR": "/d", "HOME": "/h", "ETCD_NAME": "x"])
        #expect(both["name"] == "a")
        #expect(both["data-dir"] == "/d")
        #expect(try values(environment: ["ETCD_NAME": "x"], prefix: "ETCD")["name"] == "x")
    }

    @Test("a flag on the line and in the environment at once is an error, as in etcd")
    func conflict() {
        let error = complaint { _ = try values(["--name=a"], environment: ["SYNOD_NAME": "b"]) }
        #expect(
            error?.message.hasPrefix("conflicting environment variable \"SYNOD_NAME\" is shadowed") == true)
    }

    @Test("an unknown variable is noted, an empty one is unset, a wrong one is refused")
    func variables() throws {
        #expect(
            try values(environment: ["SYNOD_NMAE": "b"]).notices == [
                "unrecognized environment variable SYNOD_NMAE"
            ])
        #expect(try !values(environment: ["SYNOD_NAME": ""]).isGiven("name"))
        #expect(complaint { _ = try values(environment: ["SYNOD_SNAPSHOT_COUNT": "x"]) } != nil)
    }

    @Test("a configuration file overrides the line and the environment")
    func file() throws {
        let yaml = """
            name: b
            snapshot-count: 500
            unsafe-no-fsync: true
            listen-metrics-urls: [http://127.0.0.1:1, http://127.0.0.1:2]
            initial-cluster: b=http://127.0.0.1:2380
            wal-dir:
            client-transport-security:
              cert-file: ''
              client-cert-auth: false
            """
        let all = try values(
            ["--config-file=c", "--name=b"], file: yaml)
        #expect(all["name"] == "b")
        #expect(all["snapshot-count"] == "500")
        #expect(all["unsafe-no-fsync"] == "true")
        #expect(all["listen-metrics-urls"] == "http://127.0.0.1:1,http://127.0.0.1:2")
        #expect(!all.isGiven("data-dir"))
        #expect(!all.isGiven("wal-dir"))
        #expect(all.notices.isEmpty)
        let hidden = complaint {
            _ = try values(["--config-file=c"], environment: ["SYNOD_DATA_DIR": "/d"], file: yaml)
        }
        #expect(hidden?.message.hasPrefix("SYNOD_DATA_DIR would be ignored") == true)
    }

    @Test("JSON is read as well, and unknown keys are refused by name")
    func json() throws {
        #expect(
            try values(["--config-file=c"], file: #"{"name": "j", "max-txn-ops": 10}"#)["max-txn-ops"] == "10"
        )
        #expect(
            complaint { _ = try values(["--config-file=c"], file: "nmae: x") }?.message
                == "c: unknown key nmae; did you mean name?")
        #expect(complaint { _ = try values(["--config-file=c"], file: "- a") } != nil)
        #expect(complaint { _ = try values(["--config-file=c"], file: "name: [") } != nil)
        #expect(complaint { _ = try values(["--config-file=c"]) }?.message == "cannot read c")
        #expect(
            complaint {
                _ = try values(["--config-file=c"], file: "peer-transport-security: {auto-tls: perhaps}")
            }?
            .message.contains("invalid value \"perhaps\"") == true)
        #expect(
            complaint {
                _ = try values(["--config-file=c"], file: "client-transport-security: {allowed-cn: x}")
            }?
            .message
                == "c: client-transport-security: allowed-cn: this key is valid only in peer-transport-security"
        )
        #expect(
            complaint {
                _ = try values(["--config-file=c"], file: "client-transport-security: {certfile: x}")
            }?
            .message == "c: unknown key certfile in client-transport-security; did you mean cert-file?")
    }

    @Test("durations in a file are nanoseconds, as etcd has them, or have Go's form")
    func durationsInFiles() throws {
        for text in ["600000000000", "10m", "'10m'"] {
            let all = try values(["--config-file=c"], file: "watch-progress-notify-interval: \(text)")
            #expect(GoDuration.nanoseconds(all["watch-progress-notify-interval"]) == 600_000_000_000)
        }
        #expect(complaint { _ = try values(["--watch-progress-notify-interval=600"]) } != nil)
    }

    @Test("the settings of sockets and of discovery lie in groups")
    func groups() throws {
        let all = try values(
            ["--config-file=c"],
            file:
                "socket-options: {reuse-address: true}\ndiscovery-config: {client: {endpoints: []}, token: ''}"
        )
        #expect(all["socket-reuse-address"] == "true")
        #expect(
            complaint {
                _ = try values(["--config-file=c"], file: "discovery-config: {client: {endpoints: [h]}}")
            }?
            .message.contains("discovery service is not supported") == true)
    }

    @Test(
        "every key of etcd's sample configurations is known, and none of their values keeps a server from starting"
    )
    func samples() throws {
        let member = """
            name: 'default'
            data-dir:
            wal-dir:
            snapshot-count: 10000
            heartbeat-interval: 100
            election-timeout: 1000
            quota-backend-bytes: 0
            listen-peer-urls: http://localhost:2380
            listen-client-urls: http://localhost:2379
            max-snapshots: 5
            max-wals: 5
            cors:
            initial-advertise-peer-urls: http://localhost:2380
            advertise-client-urls: http://localhost:2379
            discovery:
            discovery-fallback: 'proxy'
            discovery-proxy:
            discovery-srv:
            initial-cluster:
            initial-cluster-token: 'etcd-cluster'
            initial-cluster-state: 'new'
            strict-reconfig-check: false
            enable-pprof: true
            proxy: 'off'
            proxy-failure-wait: 5000
            proxy-refresh-interval: 30000
            proxy-dial-timeout: 1000
            proxy-write-timeout: 5000
            proxy-read-timeout: 0
            logger: zap
            log-outputs: [stderr]
            force-new-cluster: false
            auto-compaction-mode: periodic
            auto-compaction-retention: "1"
            client-transport-security:
              cert-file:
              key-file:
              client-cert-auth: false
              trusted-ca-file:
              auto-tls: false

            """
        let peers = """
            peer-transport-security:
              cert-file:
              key-file:
              client-cert-auth: false
              trusted-ca-file:
              auto-tls: false

            """
        let names = "  allowed-cn:\n  allowed-hostname:\n"
        let later = "self-signed-cert-validity: 1\nlog-level: debug\n"
        let suites = "cipher-suites: [\n  A,\n  B\n]\ntls-min-version: 'TLS1.2'\ntls-max-version: 'TLS1.3'\n"
        for sample in [
            "enable-v2: true\ndebug: false\n" + member + peers,
            "enable-v2: true\n" + member + peers + names + later,
            member + peers + names + later + suites,
        ] {
            let settings = try ServeSettings(values(["--config-file=c"], file: sample))
            #expect(settings.server.initialCluster.map(\.name) == ["default"])
            #expect(settings.server.autoCompaction == .periodic(.seconds(3600)))
            #expect(settings.notices.contains { $0.hasPrefix("--enable-pprof=true has no effect") })
        }
    }

    @Test("every flag of etcd 3.4 to 3.7 is known")
    func allFlags() {
        // What the versions define, put together: from `fs.…Var` in their sources.
        let known = Set(serverFlags.flatMap(\.names))
        for flag in etcdFlags.split(whereSeparator: \.isWhitespace) {
            #expect(known.contains(String(flag)), "\(flag)")
        }
    }

    @Test("a feature gate is a known name with a truth value")
    func gates() throws {
        #expect(
            try values(["--feature-gates=CompactHashCheck=true, LeaseCheckpoint=false"]).notices.count == 1)
        #expect(
            complaint { _ = try values(["--feature-gates=CompactHashChek=true"]) }?.message.contains(
                "unrecognized feature gate: CompactHashChek; did you mean CompactHashCheck?") == true)
        #expect(complaint { _ = try values(["--feature-gates=AllAlpha"]) } != nil)
        #expect(complaint { _ = try values(["--feature-gates=AllAlpha=perhaps"]) } != nil)
    }

    @Test("what is unsafe to ignore is refused, what is harmless is noted")
    func standing() throws {
        #expect(
            complaint { _ = try values(["--discovery=x"]) }?.message
                == "--discovery=x: etcd's discovery service is not supported; "
                + "use --initial-cluster or --discovery-srv")
        #expect(try values(["--client-cert-auth=f", "--cert-file="]).notices.isEmpty)
        #expect(try values(["--pre-vote=false"]).notices.count == 1)
        #expect(try values(["--logger=zap"]).notices.isEmpty)
        #expect(try values(["--experimental-corrupt-check-time=1h"]).isGiven("corrupt-check-time"))
    }

    @Test("every flag has a name of its own and a default of its own form")
    func table() {
        let names = serverFlags.flatMap(\.names)
        #expect(Set(names).count == names.count)
        for flag in serverFlags where flag.kind != .urls || !flag.standard.isEmpty {
            #expect(flag.complaint(about: flag.standard) == nil, "\(flag.name)")
        }
    }

    @Test("the page of flags has a row for every flag, with its help")
    func page() {
        let rows = FlagHelp.markdown.split(separator: "\n")
        for flag in serverFlags {
            let row = rows.first { $0.hasPrefix("| `--\(flag.name)` |") }
            #expect(row?.hasSuffix(" |") == true, "\(flag.name)")
            let plain: String = String(row ?? "").filter { $0 != "`" && $0 != "\\" }
            #expect(plain.contains(" | \(flag.help)"), "\(flag.name)")
            for alias: String in flag.aliases { #expect(plain.contains("--\(alias)"), "\(alias)") }
        }
    }
}

@Suite("The layout of the help and of the flag reference") struct FlagHelpTests {
    private let help: String = FlagHelp.usage(command: "synod serve", prefix: "SYNOD")

    @Test("no line of help is wider than 80 columns")
    func width() {
        let texts: [String] = [help] + FileCommand.all.map { FlagHelp.usage($0) }
        for line: Substring in texts.flatMap({ $0.split(separator: "\n") }) {
            #expect(line.count <= 80, "\(line)")
        }
    }

    @Test("each flag is listed once, and the last section has exactly the ignored and refused flags")
    func compatibilitySection() throws {
        try checkSections(of: help, heading: "etcd compatibility:") { "  --\($0) '" }
        let page: String = FlagHelp.markdown.components(separatedBy: "\n## `synod ")[0]
        try checkSections(of: page, heading: "## etcd compatibility") { "| `--\($0)` |" }
    }

    @Test("a table cell escapes Markdown and shows flags as code")
    func cells() {
        #expect(FlagHelp.cell("a|b, * or _c") == #"a\|b, \* or \_c"#)
        #expect(FlagHelp.cell("See --a=b|c, or --d.") == #"See `--a=b\|c`, or `--d`."#)
    }

    private func checkSections(of text: String, heading: String, entry: (String) -> String) throws {
        let lines: [String] = text.components(separatedBy: "\n")
        let start: Int = try #require(lines.firstIndex(of: heading))
        for flag: ServerFlag in serverFlags {
            let prefix: String = entry(flag.name)
            let found: [Int] = lines.indices.filter { lines[$0].hasPrefix(prefix) }
            let isInLastSection: [Bool] = found.map { $0 > start }
            let expected: [Bool] = [flag.standing != .used]
            #expect(isInLastSection == expected, "\(flag.name)")
        }
    }
}

@Suite("Files and variables as people write them") struct WrittenFormTests {
    @Test(
        "YAML's truth values and numbers, capitals, keys that stand twice, flags' names in a section",
        arguments: [
            ("enable-pprof: yes", "enable-pprof", "true"),
            ("client-cert-auth: Off", "client-cert-auth", "false"),
            ("quota-backend-bytes: 8.589934592e+09", "quota-backend-bytes", "8589934592"),
            ("quota-backend-bytes: 8_589_934_592", "quota-backend-bytes", "8589934592"),
            ("snapshot-count: 0x10", "snapshot-count", "16"), ("log-level: WARN", "log-level", "warn"),
            ("name: a\r\nname: b\r\n", "name", "b"), ("name: no", "name", "no"), ("name: 1_0", "name", "1_0"),
            ("data-dir: &x d\nname: *x", "name", "d"),
            ("peer-transport-security: {peer-cert-file: a}", "peer-cert-file", "a"),
            ("peer-transport-security: {cert-file: b, peer-cert-file: a}", "peer-cert-file", "b"),
        ])
    func forms(file: String, flag: String, value: String) throws {
        #expect(try values(["--config-file=c"], file: file)[flag] == value)
    }

    @Test(
        "what has no such meaning is refused",
        arguments: ["snapshot-count: 1.5", "enable-pprof: maybe", "name: &a [*a]", "name: 'a"])
    func refused(file: String) {
        #expect(
            complaint { _ = try values(["--config-file=c"], file: file) }?.message.hasPrefix("c: ") == true)
    }

    @Test(
        "a text file is UTF-8, with or without a byte order mark",
        arguments: [("ä\n", "ä\n"), ("\u{FEFF}ä\r\n", "ä\r\n"), ("# a\rä\r", "# a\nä\n"), ("", "")])
    func text(saved: String, read: String) throws {
        #expect(Array(try ProcessInput.text(of: Array(saved.utf8), named: "f").utf8) == Array(read.utf8))
    }

    @Test(
        "a file in another encoding is refused with its name and line",
        arguments: [([0x61, 0x0A, 0xE4], 2), ([0xFF, 0xFE, 0x61, 0], 1), ([0x61, 0, 0x0A, 0], 1)]
            as [([UInt8], Int)])
    func otherEncoding(bytes: [UInt8], line: Int) {
        #expect(
            complaint { _ = try ProcessInput.text(of: bytes, named: "f") }?.message
                == "cannot read f: line \(line) is not UTF-8 text; save the file as UTF-8")
    }

    @Test("an empty variable switches off what an empty flag does, and is unset otherwise")
    func emptyVariables() throws {
        let empty = ["SYNOD_LISTEN_ZOOKEEPER": "", "SYNOD_LISTEN_CONSUL": "", "SYNOD_NAME": ""]
        let found = try values(["--listen-consul=127.0.0.1:1"], environment: empty)
        #expect(found.given == ["listen-zookeeper": "", "listen-consul": "127.0.0.1:1"])
        #expect(try values(environment: ["ETCD_LISTEN_CLIENT_URLS": ""], prefix: "ETCD").given.isEmpty)
    }
}
