import Testing
import ZooKeeperDialect

@testable import CommandSupport
@testable import ServerConfiguration
@testable import ServerHost

/// The file, and around it `/data/myid` and other files by their paths.
private func configuration(
    _ text: String, id: String? = nil, files: [String: String] = [:], hostName: String = ""
) throws(UsageError) -> ZooConfiguration {
    var files = files
    if let id { files["/data/myid"] = id }
    return try ZooConfiguration(
        text: text, path: "zoo.cfg",
        .init(
            read: { [files] path throws(UsageError) in
                guard let text = files[path] else { throw UsageError(message: "cannot read \(path)") }
                return text
            },
            names: { [files] directory in
                files.keys.filter { $0.hasPrefix(directory + "/") }.map { path in
                    String(path.dropFirst(directory.count + 1).prefix { $0 != "/" })
                }
            },
            resolve: { host throws(UsageError) in
                guard host == "zoo1" else { throw UsageError(message: "\(host) has no address here") }
                return "10.0.0.1"
            }, hostName: hostName))
}

private func complaint(_ text: String, id: String? = nil, files: [String: String] = [:]) -> String? {
    do throws(UsageError) {
        _ = try configuration(text, id: id, files: files)
        return nil
    } catch { return error.message }
}

private func settings(_ file: ZooConfiguration, _ arguments: String...) throws(UsageError) -> ServeSettings {
    try ServeSettings(
        FlagValues(arguments: arguments, environment: [:], prefix: "SYNOD", beneath: file.flags) {
            path throws(UsageError) in throw UsageError(message: path)
        }, personality: .zooKeeper)
}

private let minimal = "dataDir=/data\nclientPort=2181\n"
private let three = """
    tickTime=2000
    initLimit=10
    syncLimit=5
    \(minimal)
    server.1=zoo1:2888:3888
    server.2=zoo2:2888:3888:participant
    server.10=[fd00::3]:2888:3888;2182

    """

@Suite("zoo.cfg") struct ZooConfigurationTests {
    @Test("a server that is alone listens for ZooKeeper's clients and for nobody else")
    func alone() throws {
        let it = try settings(configuration(minimal))
        #expect(it.zooKeeper.addresses.map(\.text) == ["http://0.0.0.0:2181"])
        #expect(it.zooKeeper.isWanted)
        #expect(it.etcd.listenURLs.isEmpty && it.server.advertiseClientURLs.isEmpty)
        #expect(it.server.listenPeerURLs == ["http://127.0.0.1:0"])
        #expect(it.server.dataDirectory == "/data/synod")
        #expect(it.server.logDirectory == nil)
        #expect(it.zooKeeper.adminAddresses.map(\.text) == ["http://127.0.0.1:8080"])
        #expect(it.zooKeeper.metricsAddresses.isEmpty)
        // Apache's own standard.
        #expect(it.zooKeeper.server.tickTime == 3000)
        #expect(it.zooKeeper.server.answeredWords == ["srvr"])
    }

    @Test("the servers are told to clients as the file has them, with both ports")
    func ensemble() throws {
        #expect(
            try configuration(three, id: "1").ensemble == [
                "server.1=zoo1:2888:3888:participant", "server.2=zoo2:2888:3888:participant",
                "server.10=[fd00::3]:2888:3888:participant;0.0.0.0:2182",
            ])
    }

    @Test("flags override the file, and bring etcd's clients in")
    func flags() throws {
        let file = try configuration(minimal)
        let it = try settings(
            file, "--listen-client-urls=http://127.0.0.1:2379", "--advertise-client-urls=http://h:2379",
            "--zookeeper-tick-time=500")
        #expect(it.etcd.listenURLs.map(\.text) == ["http://127.0.0.1:2379"])
        #expect(it.server.advertiseClientURLs == ["http://h:2379"])
        #expect(it.zooKeeper.server.tickTime == 500)
    }

    @Test("members reach each other at their first port, and their names keep the numbers")
    func members() throws {
        let file = try configuration(three, id: "1\n")
        let it = try settings(file)
        #expect(it.server.name == "server.1")
        #expect(it.server.listenPeerURLs == ["http://10.0.0.1:2888"])
        #expect(it.server.advertisePeerURLs == ["http://zoo1:2888"])
        #expect(
            it.server.initialCluster == [
                .init(name: "server.1", peerURLs: ["http://zoo1:2888"]),
                .init(name: "server.10", peerURLs: ["http://[fd00::3]:2888"]),
                .init(name: "server.2", peerURLs: ["http://zoo2:2888"]),
            ])
        #expect((file.initLimit, file.syncLimit) == (10, 5))
        #expect(file.notices.isEmpty)
    }

    @Test("observers are members without a vote, as the list says to all")
    func observers() throws {
        let text = three.replacing("zoo1:2888:3888", with: "zoo1:2888:3888:observer")
        #expect(text != three)
        let file = try configuration(text + "\npeerType=observer\n", id: "1")
        #expect(try settings(file).server.initialCluster.filter(\.isLearner).map(\.name) == ["server.1"])
        #expect(file.notices.isEmpty)
        #expect(try configuration(text + "\npeerType=participant\n", id: "1").notices.count == 1)
    }

    @Test("a member may say where its clients are heard, and listen on all its addresses")
    func ownAddresses() throws {
        let text = three.replacing("clientPort=2181\n", with: "quorumListenOnAllIPs=true\n")
        let it = try settings(configuration(text, id: "10"))
        #expect(it.zooKeeper.addresses.map(\.text) == ["http://0.0.0.0:2182"])
        #expect(it.server.listenPeerURLs == ["http://0.0.0.0:2888"])
        #expect(it.server.advertisePeerURLs == ["http://[fd00::3]:2888"])
        #expect(complaint(three, id: "10")?.contains("clientPort=2181") == true)
    }

    @Test("the members may stand in a file of their own")
    func dynamicFile() throws {
        let members = "server.1=zoo1:1:2;2181\nserver.2=zoo2:1:2\nversion=100000000\n"
        let text = "dataDir=/data\ndynamicConfigFile=/conf/members\n"
        let it = try settings(configuration(text, id: "1", files: ["/conf/members": members]))
        #expect(it.server.initialCluster.map(\.name) == ["server.1", "server.2"])
        #expect(it.zooKeeper.addresses.map(\.port) == [2181])
        #expect(complaint(text, id: "1") == "cannot read /conf/members")
        #expect(
            complaint(text + "server.1=a:1:2", files: ["/conf/members": members])
                == "zoo.cfg: server.1 must be in /conf/members, because dynamicConfigFile is set")
    }

    @Test("every key that has a meaning here comes to its place")
    func values() throws {
        let it = try settings(
            configuration(
                minimal + """
                    clientPortAddress=127.0.0.1
                    dataLogDir=/log
                    tickTime=100
                    minSessionTimeout=300
                    maxSessionTimeout=-1
                    maxClientCnxns=7
                    snapCount=5000
                    jute.maxbuffer=0x1fffff
                    enforceQuota=true
                    reconfigEnabled=true
                    readonlymode.enabled=true
                    4lw.commands.whitelist=stat, ruok
                    DigestAuthenticationProvider.superDigest=super:D/InIHSb7yEEbrWz8b9l71RjZJU=
                    admin.serverPort=9000
                    admin.serverAddress=0.0.0.0
                    metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider
                    """))
        #expect(it.zooKeeper.addresses.map(\.text) == ["http://127.0.0.1:2181"])
        #expect(it.server.logDirectory == "/log/synod-log")
        #expect(it.server.checkpointEntries == 5000)
        let server = it.zooKeeper.server
        #expect((server.tickTime, server.minSessionTimeout, server.maxSessionTimeout) == (100, 300, nil))
        #expect((server.maxClientConnections, server.maxFrameBytes) == (7, 0x1fffff))
        #expect(server.enforcesQuotas)
        #expect(server.allowsReconfiguration && server.servesReadsAlone)
        // Who reads without a quorum looks for one by this word.
        #expect(server.answeredWords == ["stat", "ruok", "srvr", "isro"])
        #expect(server.superDigest == Array("super:D/InIHSb7yEEbrWz8b9l71RjZJU=".utf8))
        #expect(it.zooKeeper.adminAddresses.map(\.text) == ["http://0.0.0.0:9000"])
        #expect(it.zooKeeper.metricsAddresses.map(\.text) == ["http://0.0.0.0:7000"])
        #expect(
            try settings(configuration(minimal + "admin.enableServer=false")).zooKeeper.adminAddresses.isEmpty
        )
    }

    @Test("a server number that is listed twice is reported")
    func repeatedServer() throws {
        let file = try configuration(minimal + "server.1=a:2888:3888\nserver.1=b:2888:3888")
        #expect(file.notices.contains { $0.contains("server.1 is listed more than once") })
    }

    @Test("an unknown key is named with what was perhaps meant, and what has no effect is passed over")
    func unknown() throws {
        let file = try configuration(
            minimal
                + "tickTme=1\nautopurge.purgeInterval=1\nssl.ciphersuites=x\naudit.enable=true\npeerType=observer"
        )
        #expect(
            file.notices == [
                "zoo.cfg: unknown key tickTme; did you mean tickTime?",
                "zoo.cfg: audit.enable=true has no effect: use --audit-log=FILE or SYNOD_AUDIT_LOG",
                "zoo.cfg: peerType=observer has no effect: the server.N line sets the role",
            ])
    }

    @Test(
        "what it would be unsafe to pass over is refused",
        arguments: [
            ("sslQuorum=true", "requires ssl.quorum.keyStore"), ("ssl.crl=true", "revocation is not checked"),
            ("ssl.keyStore.type=BCFKS", "keytool -importkeystore"),
            ("quorum.auth.learnerRequireSasl=true", "requires quorum.auth.enableSasl"),
            ("enforce.auth.enabled=true", "at least one scheme in enforce.auth.schemes"),
            ("group.1=1:2", "only majority quorums"), ("weight.1=2", "only majority quorums"),
            ("server.2=zoo2:1:2:observer", "all servers are observers"),
        ])
    func refused(line: String, reason: String) {
        #expect(complaint(minimal + line)?.contains(reason) == true)
        #expect(complaint(minimal + "sslQuorum=FALSE\npeerType=participant") == nil)
    }

    @Test(
        "a file that says too little or what cannot be is refused by a sentence",
        arguments: [
            ("clientPort=1", "zoo.cfg: dataDir is not set"),
            ("dataDir=/data", "zoo.cfg: clientPort is not set"),
            (minimal + "tickTime=soon", "zoo.cfg: tickTime=soon: expected a number"),
            (minimal + "server.x=a:1:2", "server.x=a:1:2: expected a number after \"server.\""),
            (minimal + "server.1=a", "server.1=a: expected HOST:PORT:ELECTIONPORT"),
            (minimal + "server.1=a:1:2;x", "server.1=a:1:2;x: expected a client port after the semicolon"),
            (three, "zoo.cfg: /data/myid is missing; write this server's number (the N of server.N) to it"),
        ])
    func wrong(text: String, sentence: String) { #expect(complaint(text) == sentence) }

    @Test("members know each other by addresses that others reach")
    func wildcard() {
        #expect(complaint(three, id: "4") == "zoo.cfg: /data/myid contains 4, but there is no server.4 line")
        #expect(complaint(three, id: "one") == "zoo.cfg: /data/myid: \"one\" is not a number")
        let wildcard = complaint(three.replacing("zoo1", with: "0.0.0.0"), id: "1")
        #expect(
            wildcard?.hasPrefix("zoo.cfg: server.1: 0.0.0.0 is not an address that other servers can")
                == true)
        #expect(complaint(three, id: "2") == "zoo2 has no address here")
    }

    @Test("a server whose own line has a wildcard address bootstraps the same ensemble as the others")
    func ownWildcard() throws {
        let text = "dataDir=/data\nclientPort=2181\nserver.1=0.0.0.0:2888:3888\nserver.2=zk-1.svc:2888:3888"
        let file = try configuration(text, id: "1", hostName: "zk-0.svc.cluster.local")
        #expect(file.flags["listen-peer-urls"] == "http://0.0.0.0:2888")
        #expect(file.flags["initial-advertise-peer-urls"] == "http://zk-0.svc:2888")
        #expect(
            file.flags["initial-cluster"] == "server.1=http://zk-0.svc:2888,server.2=http://zk-1.svc:2888")
        #expect(file.ensemble.first == "server.1=zk-0.svc:2888:3888:participant")
    }

    @Test(
        "no name is derived for a machine outside the other servers' numbered series",
        arguments: [
            ("3fa9c1", ["zoo2", "zoo3"]), ("zoo2", ["zoo2", "zoo3"]), ("zoo1", ["zoo2.east", "zoo3.west"]),
            ("7", ["10.0.0.2"]), ("zoo1", ["zoo2", "0.0.0.0"]),
        ])
    func unrelatedHost(hostName: String, others: [String]) {
        #expect(SiblingHostName.derive(hostName: hostName, others: others) == nil)
    }

    @Test("the data of an Apache ZooKeeper are not passed over")
    func foreignData() throws {
        let files = ["/data/version-2/log.1": "", "/data/version-2/snapshot.0": ""]
        #expect(
            try configuration(minimal, files: files).inheritance()
                == ApacheDirectories(data: "/data", log: "/data"))
        let ensemble = try configuration(three, id: "1", files: files)
        let refusal = #expect(throws: UsageError.self) { try ensemble.inheritance() }
        #expect(refusal?.message.contains("synod restore COPY --zoo-cfg=zoo.cfg") == true)
        #expect(try configuration(minimal, files: ["/data/version-2/acceptedEpoch": ""]).inheritance() == nil)
        // Who has served from here before has his own.
        #expect(
            try configuration(minimal, files: files.merging(["/data/synod/identity": ""]) { $1 })
                .inheritance() == nil)
    }

    @Test(
        "what is neither true nor false is refused",
        arguments: ["sessionRequireClientSASLAuth", "enforceQuota", "syncEnabled"])
    func truthValues(key: String) {
        #expect(complaint(minimal + "\(key)=yes") == "zoo.cfg: \(key)=yes: expected true or false")
        #expect(complaint(minimal + "\(key)=TRUE ") == nil)
    }
}
