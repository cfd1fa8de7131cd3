// swift-tools-version: 6.1
import PackageDescription

// This manifest is two tables, `modules` and `tests`, and the code that turns their rows into targets.
// A module may use only modules of lower layers. Tests/ArchitectureTests checks the tables and every `import`.

/// How much of the package a build contains. Each part includes the parts before it.
enum Part: Comparable {
    /// The deterministic cores and their simulator. `SYNOD_CORE=1` selects this part.
    case core
    /// Adds the models, the checkers and the lab, and needs no other package. `SYNOD_LAB=1` selects this part.
    case lab
    /// Everything.
    case server
}

/// The folders of `Sources`, except for the C libraries in `System`.
enum Folder {
    case base, protocols, network, cluster, frontends, clients, commandLine, server
    case groups, lab, simulators, programs
}

struct Module {
    let name: String
    /// This is nil for tests.
    let folder: Folder?
    let part: Part
    /// The modules that it may import, from this package or another.
    let uses: [String]

    /// Only the architecture tests read `layer`. The names in `uses` are separated by white space.
    init(_ name: String, in folder: Folder? = nil, layer: Int = 10, part: Part = .server, uses: String = "") {
        self.name = name
        self.folder = folder
        self.part = part
        self.uses = uses.split(whereSeparator: \.isWhitespace).map(String.init)
    }
}

let modules: [Module] = [
    Module("Automata", in: .base, layer: 0, part: .core),
    Module("LogicalTime", in: .base, layer: 0, part: .core, uses: "Automata"),
    Module("ProtobufWire", in: .base, layer: 0, part: .core),
    Module("MessagePack", in: .base, layer: 0, part: .core),
    Module("TextForms", in: .base, layer: 0, part: .core),
    Module("CommandSummaries", in: .base, layer: 3, part: .lab, uses: "TextForms"),
    Module("FileAccess", in: .base, layer: 3, part: .lab),
    Module("CommandBasics", in: .base, layer: 4, uses: "FileAccess ArgumentParser"),
    Module("AgeEncryption", in: .base, layer: 3, uses: "TextForms CCrypto"),

    Module("ChubbyProtocol", in: .protocols, layer: 1, part: .core, uses: "ProtobufWire"),
    Module("Paxos", in: .protocols, layer: 1, part: .core, uses: "Automata"),
    Module("Consensus", in: .protocols, layer: 1, part: .core, uses: "Automata"),
    Module("Multicast", in: .protocols, layer: 1, part: .core, uses: "Automata"),
    Module("Gossip", in: .protocols, layer: 1, part: .core, uses: "Automata"),
    Module("GlobalSnapshot", in: .protocols, layer: 1, part: .core, uses: "Automata LogicalTime"),
    Module("ClientSessions", in: .protocols, layer: 2, part: .core, uses: "Automata ChubbyProtocol"),
    Module(
        "GroupCommunication", in: .protocols, layer: 2, part: .core,
        uses: "Automata Paxos Multicast Consensus"),
    Module(
        "RollbackRecovery", in: .protocols, layer: 3, part: .core,
        uses: "Automata GlobalSnapshot Multicast GroupCommunication"),

    Module("PeerLinks", in: .network, layer: 1, part: .core, uses: "Automata"),
    Module("Listening", in: .network, layer: 3, uses: "NIOCore NIOPosix"),
    Module("HTTP", in: .network, layer: 4, uses: "CZlib Listening FileAccess TextForms NIOCore NIOHTTP1"),
    Module(
        "Serf", in: .network, layer: 4,
        uses: "Automata Gossip MessagePack TextForms Listening CCrypto CZlib NIOCore NIOPosix"),
    Module("DNS", in: .network, layer: 4),
    Module(
        "GRPC", in: .network, layer: 4, uses: "CNghttp2 CZlib Listening TextForms NIOCore NIOPosix NIOHTTP1"),
    Module(
        "TLS", in: .network, layer: 4, uses: "Listening CCrypto FileAccess NIOCore NIOPosix NIOTLS NIOSSL"),

    Module("Replica", in: .cluster, layer: 2, part: .core, uses: "Automata Paxos"),
    Module("Coordination", in: .cluster, layer: 2, part: .core, uses: "Automata ProtobufWire ChubbyProtocol"),
    Module("Member", in: .cluster, layer: 3, part: .core, uses: "Automata Paxos Replica Coordination"),
    Module("Lifecycle", in: .cluster, layer: 4, part: .core, uses: "Automata Replica Member"),
    Module("WriteAheadLog", in: .cluster, layer: 3, part: .core, uses: "Automata CLinux"),
    Module("LayeredStore", in: .cluster, layer: 3, part: .core, uses: "Coordination"),
    Module(
        "LMDBStore", in: .cluster, layer: 4, uses: "Automata Coordination LayeredStore CLMDB CLinux CXXHash"),
    Module(
        "Runtime", in: .cluster, layer: 5,
        uses: """
            Automata PeerLinks Paxos Replica Coordination Member WriteAheadLog LayeredStore LMDBStore CLinux
            Lifecycle FileAccess TextForms NIOCore NIOPosix
            """),

    Module("EtcdProtobuf", in: .frontends, layer: 4, uses: "SwiftProtobuf"),
    Module(
        "Endpoints", in: .frontends, layer: 5,
        uses: "Coordination HTTP Listening CCrypto Automata NIOCore NIOHTTP1"),
    Module(
        "EtcdDialect", in: .frontends, layer: 6,
        uses: """
            Automata Coordination Endpoints Listening GRPC HTTP TLS EtcdProtobuf CCrypt CCrypto NIOCore
            NIOPosix NIOHTTP1 NIOWebSocket SwiftProtobuf Tracing
            """),
    Module(
        "ZooKeeperDialect", in: .frontends, layer: 6,
        uses: """
            Automata Coordination Endpoints Listening HTTP TextForms CCrypto CZlib NIOCore NIOPosix NIOHTTP1
            CKerberos TLS NIOTLS FileAccess
            """),
    Module("ConsulWire", in: .frontends, layer: 4, uses: "Coordination TextForms NIOHTTP1"),
    Module(
        "ConsulNode", in: .frontends, layer: 5,
        uses: """
            ConsulWire Automata Coordination Listening GRPC TLS TextForms CLinux FileAccess NIOCore NIOPosix
            NIOHTTP1 NIOTLS
            """),
    Module(
        "ConsulGossip", in: .frontends, layer: 5,
        uses: "ConsulWire Automata Coordination Serf MessagePack TextForms FileAccess NIOCore NIOPosix"),
    Module(
        "ConsulDialect", in: .frontends, layer: 6,
        uses: """
            ConsulWire ConsulNode ConsulGossip Automata Coordination Endpoints Listening HTTP TLS DNS
            TextForms CCrypto CRE2 CZlib NIOCore NIOPosix NIOHTTP1 MessagePack Serf
            """),
    Module(
        "ConsulRPC", in: .frontends, layer: 7,
        uses: "ConsulDialect MessagePack ProtobufWire TextForms Listening GRPC TLS NIOCore NIOPosix NIOHTTP1"),
    Module(
        "ChubbyDialect", in: .frontends, layer: 6,
        uses: """
            Automata ProtobufWire TextForms ChubbyProtocol Coordination Endpoints Listening GRPC HTTP TLS
            NIOCore NIOHTTP1
            """),
    Module(
        "AdminAPI", in: .frontends, layer: 6,
        uses: """
            Automata ChubbyProtocol Coordination Endpoints HTTP Listening TextForms CConsoleFiles FileAccess
            NIOCore NIOPosix NIOHTTP1
            """),

    Module("GroupProtobuf", in: .groups, layer: 4, uses: "SwiftProtobuf"),
    Module(
        "Hosting", in: .groups, layer: 5,
        uses: """
            Automata PeerLinks Multicast GlobalSnapshot GroupCommunication RollbackRecovery TextForms
            FileAccess NIOCore NIOPosix
            """),
    // TLS is a module of its own, so that only programs that encrypt build BoringSSL.
    Module("HostingTLS", in: .groups, layer: 6, uses: "Hosting FileAccess NIOCore NIOSSL"),
    Module(
        "GroupService", in: .groups, layer: 6,
        uses: "Hosting GRPC Listening GroupProtobuf TextForms NIOCore NIOPosix SwiftProtobuf"),

    Module(
        "SynodClient", in: .clients, layer: 5,
        uses: """
            Automata ProtobufWire TextForms ChubbyProtocol ClientSessions NIOCore NIOPosix NIOHTTP2 NIOHPACK
            """),
    Module("SynodClientTLS", in: .clients, layer: 6, uses: "SynodClient NIOCore NIOSSL"),
    Module(
        "SynodTesting", in: .clients, layer: 6,
        uses: "SynodClient Automata ProtobufWire ChubbyProtocol Coordination Member NIOCore"),

    Module("Simulation", in: .simulators, layer: 0, part: .core, uses: "Automata LogicalTime"),
    Module("ModelChecking", in: .lab, layer: 0, part: .core, uses: "Automata"),
    Module("Linearizability", in: .lab, layer: 0, part: .core, uses: "TextForms"),
    Module("SpaceTime", in: .lab, layer: 0, part: .lab, uses: "TextForms"),
    Module(
        "SnapshotSimulation", in: .simulators, layer: 6, part: .lab,
        uses: "Automata LogicalTime GlobalSnapshot GroupCommunication RollbackRecovery Simulation TextForms"),
    Module(
        "ClusterSimulation", in: .simulators, layer: 6, part: .core,
        uses: """
            Automata PeerLinks Paxos Replica Coordination Member WriteAheadLog LayeredStore Simulation
            Linearizability ChubbyProtocol ClientSessions
            """),
    Module("GossipSimulation", in: .simulators, layer: 6, part: .lab, uses: "Automata Gossip Simulation"),
    Module("Impossibility", in: .lab, layer: 6, part: .lab, uses: "Automata Paxos Consensus Simulation"),
    Module(
        "GroupSimulation", in: .simulators, layer: 6, part: .lab,
        uses: "Automata Multicast GroupCommunication Simulation TextForms"),
    Module(
        "Models", in: .lab, layer: 6, part: .lab,
        uses: """
            Automata Paxos Consensus GlobalSnapshot Multicast GroupCommunication ModelChecking TextForms
            ChubbyProtocol ClientSessions Coordination Gossip
            """),
    Module(
        "Exploration", in: .lab, layer: 6, part: .lab,
        uses: "Automata ModelChecking SpaceTime TextForms FileAccess"),
    Module(
        "RunSolver", in: .lab, layer: 6, part: .lab,
        uses: """
            Automata LogicalTime Paxos Consensus Multicast GlobalSnapshot Simulation SpaceTime TextForms
            ModelChecking
            """),
    Module(
        "Lab", in: .lab, layer: 7, part: .lab,
        uses: """
            Automata Paxos Consensus GlobalSnapshot Multicast GroupCommunication Replica Simulation SpaceTime
            TextForms SnapshotSimulation Impossibility ChubbyProtocol ClientSessions Coordination Models
            Exploration RunSolver FileAccess CConceptPages Gossip GossipSimulation
            """),
    Module(
        "StudyCommands", in: .lab, layer: 8, part: .lab,
        uses: """
            Simulation TextForms Lab Exploration SpaceTime ModelChecking Impossibility GroupSimulation
            Linearizability SnapshotSimulation ClusterSimulation Models RunSolver FileAccess GossipSimulation
            CommandSummaries
            """),

    Module(
        "CommandSupport", in: .commandLine, layer: 7,
        uses: """
            Automata CLinux Coordination HTTP Listening Runtime TLS TextForms WriteAheadLog FileAccess
            CommandBasics AgeEncryption NIOCore NIOPosix NIOHTTP1 ArgumentParser
            """),
    Module(
        "ConsulCLI", in: .commandLine, layer: 8,
        uses: """
            CommandSupport ConsulDialect TLS TextForms WriteAheadLog FileAccess NIOCore NIOPosix NIOHTTP1
            """),
    Module(
        "AdminCLI", in: .commandLine, layer: 8,
        uses: "AdminAPI CommandSupport Coordination Runtime TLS TextForms NIOHTTP1"),
    Module(
        "ScheduledBackups", in: .server, layer: 8,
        uses: """
            Automata CCrypto CommandSupport Coordination Endpoints TLS WriteAheadLog FileAccess TextForms
            AdminAPI AgeEncryption Replica Runtime NIOCore NIOPosix NIOHTTP1
            """),
    Module(
        "ChubbyCLI", in: .commandLine, layer: 8,
        uses: """
            ChubbyProtocol CommandSupport SynodClient SynodClientTLS FileAccess NIOCore NIOPosix
            ArgumentParser
            """),
    Module(
        "ConsulAgent", in: .server, layer: 9,
        uses: """
            CommandSupport ConsulCLI ConsulDialect Coordination HTTP Listening Runtime TLS TextForms
            FileAccess Automata NIOCore NIOPosix NIOHTTP1 ConsulRPC Serf
            """),
    Module(
        "Migration", in: .server, layer: 9,
        uses: """
            AdminAPI AdminCLI Automata CommandSupport ConsulCLI ConsulDialect Coordination EtcdDialect Runtime
            SynodClient TLS TextForms ZooKeeperDialect EtcdProtobuf SwiftProtobuf NIOCore NIOPosix NIOHTTP1
            CLinux FileAccess Listening
            """),
    Module(
        "ChubbyProxy", in: .commandLine, layer: 9,
        uses: """
            Automata ChubbyCLI ChubbyDialect ChubbyProtocol CommandSupport Coordination GRPC Listening
            Runtime SynodClient FileAccess NIOCore NIOPosix ArgumentParser
            """),
    Module(
        "ServerSimulation", in: .simulators, layer: 9,
        uses: "Automata Simulation ProtobufWire TextForms FileAccess SynodClient CLinux CSimulatedLibc"),
    Module("SynodLab", in: .programs, layer: 9, part: .lab, uses: "StudyCommands FileAccess"),
    Module("SynodSim", in: .programs, layer: 10, uses: "ServerSimulation"),
    Module(
        "SynodGroup", in: .programs, layer: 9,
        uses: """
            CommandBasics CommandSummaries FileAccess GRPC GroupService HTTP Hosting HostingTLS CJemalloc
            COldGlibc CSockets NIOCore NIOPosix NIOHTTP1 ArgumentParser
            """),
    Module(
        "ServerConfiguration", in: .server, layer: 9,
        uses: """
            CYaml CommandSupport ConsulDialect Coordination Endpoints FileAccess Runtime ScheduledBackups
            TLS TextForms ZooKeeperDialect
            """),
    Module(
        "ServerHost", in: .server, layer: 10,
        uses: """
            AdminAPI Automata CJemalloc CLinux CResolver ChubbyDialect ChubbyProtocol CommandSupport
            ConsulAgent ConsulCLI ConsulDialect Coordination DNS Endpoints EtcdDialect FileAccess GRPC HTTP
            LMDBStore Lifecycle Listening Migration NIOCore NIOPosix Runtime ScheduledBackups
            ServerConfiguration TLS TextForms WriteAheadLog ZooKeeperDialect
            """),
    Module(
        "ServerCommands", in: .server, layer: 11,
        uses: """
            AdminAPI AdminCLI ArgumentParser Automata CommandSupport Coordination EtcdDialect FileAccess
            Migration NIOCore Runtime ScheduledBackups ServerConfiguration ServerHost TLS TextForms
            WriteAheadLog ZooKeeperDialect
            """),
    Module(
        "synod", in: .programs, layer: 12,
        uses: """
            AdminCLI ArgumentParser CJemalloc COldGlibc CSockets ChubbyCLI ChubbyProxy CommandSummaries
            CommandSupport ConsulAgent ConsulCLI FileAccess ServerCommands ServerConfiguration ServerHost
            TextForms
            """),
]

let tests: [Module] = [
    Module("ArchitectureTests", part: .core),
    Module("AutomataTests", part: .core, uses: "Automata"),
    Module("ClientSessionsTests", part: .core, uses: "ClientSessions ChubbyProtocol ProtobufWire Automata"),
    Module("ConsensusTests", part: .core, uses: "Consensus Automata Simulation"),
    Module(
        "CoordinationTests", part: .core,
        uses: "Coordination Member Automata Paxos ChubbyProtocol ProtobufWire"),
    Module("GlobalSnapshotTests", part: .core, uses: "GlobalSnapshot Automata LogicalTime"),
    Module(
        "GroupCommunicationTests", part: .core,
        uses: "GroupCommunication Multicast Paxos Automata Simulation"),
    Module("LifecycleTests", part: .core, uses: "Lifecycle Member Replica Paxos Automata ModelChecking"),
    Module("LogicalTimeTests", part: .core, uses: "LogicalTime Automata"),
    Module("MemberTests", part: .core, uses: "Member Replica Paxos Coordination Automata Simulation"),
    Module("ModelCheckingTests", part: .core, uses: "ModelChecking Automata"),
    Module("MulticastTests", part: .core, uses: "Multicast Automata Simulation ModelChecking"),
    Module("PaxosTests", part: .core, uses: "ModelChecking Simulation Paxos Automata"),
    Module("PeerLinksTests", part: .core, uses: "PeerLinks Automata"),
    Module("ReplicaTests", part: .core, uses: "Replica Paxos Automata"),
    Module(
        "RollbackRecoveryTests", part: .core,
        uses: "RollbackRecovery GroupCommunication GlobalSnapshot Multicast Paxos Automata Simulation"),
    Module(
        "SimulationTests", part: .core,
        uses: "ClusterSimulation Simulation Replica Paxos Automata LogicalTime Coordination LayeredStore"),
    Module("TextFormsTests", part: .core, uses: "TextForms"),
    Module("WriteAheadLogTests", part: .core, uses: "WriteAheadLog Automata Simulation CLinux"),
    Module("ExplorationTests", part: .lab, uses: "Exploration ModelChecking SpaceTime Automata"),
    Module("FileAccessTests", part: .lab, uses: "FileAccess"),
    Module("GossipTests", part: .lab, uses: "Gossip GossipSimulation Automata Simulation"),
    Module("GroupSimulationTests", part: .lab, uses: "GroupSimulation GroupCommunication Multicast"),
    Module("ImpossibilityTests", part: .lab, uses: "Impossibility Paxos Consensus Automata Simulation"),
    Module("LabTests", part: .lab, uses: "Lab Exploration ModelChecking Models SpaceTime"),
    Module("LinearizabilityTests", part: .lab, uses: "Linearizability"),
    Module("ModelsTests", part: .lab, uses: "Models ModelChecking GlobalSnapshot Automata"),
    Module("RunSolverTests", part: .lab, uses: "RunSolver Simulation SpaceTime"),
    Module(
        "SnapshotSimulationTests", part: .lab,
        uses: "SnapshotSimulation RollbackRecovery GlobalSnapshot Simulation Automata LogicalTime"),
    Module("SpaceTimeTests", part: .lab, uses: "SpaceTime TextForms"),
    Module("StudyCommandsTests", part: .lab, uses: "StudyCommands Lab Linearizability TextForms"),
    Module("AgeEncryptionTests", uses: "AgeEncryption"),
    Module("AdminAPITests", uses: "AdminAPI Coordination Endpoints TextForms NIOCore"),
    Module(
        "ConsulDialectTests",
        uses: """
            ConsulDialect Coordination Endpoints Member Automata DNS HTTP TextForms NIOCore NIOPosix
            NIOEmbedded ConsulNode
            """),
    Module("ConsulGossipTests", uses: "ConsulGossip Automata Coordination Serf"),
    Module("ConsulNodeTests", uses: "ConsulNode ConsulWire Automata Coordination TextForms"),
    Module(
        "CounterTests",
        uses: """
            CommandSupport Coordination Endpoints Listening NIOCore NIOPosix Runtime ServerConfiguration
            ServerHost
            """),
    Module("DNSTests", uses: "DNS"),
    Module(
        "EtcdDialectTests",
        uses: """
            EtcdDialect EtcdProtobuf Automata Coordination Endpoints Listening Member GRPC GRPCTestSupport
            CZlib Simulation NIOCore NIOEmbedded NIOPosix NIOHTTP1 SwiftProtobuf
            """),
    Module(
        "FuzzTests",
        uses: """
            Automata ProtobufWire TextForms ChubbyProtocol Paxos Replica Coordination Member Runtime HTTP GRPC
            DNS Endpoints EtcdProtobuf EtcdDialect ZooKeeperDialect ConsulDialect ChubbyDialect ConsulAgent
            NIOCore NIOEmbedded NIOHTTP1 ConsulNode ConsulRPC MessagePack Serf Gossip Lifecycle
            """),
    Module("GRPCTestSupport", uses: "CNghttp2 NIOCore NIOPosix"),
    Module(
        "GRPCTests", uses: "GRPC Listening GRPCTestSupport CNghttp2 NIOCore NIOPosix NIOHTTP1 NIOEmbedded"),
    Module(
        "GroupServiceTests",
        uses: "GroupService GroupProtobuf Hosting GRPC GRPCTestSupport NIOCore NIOPosix SwiftProtobuf"),
    Module("HTTPTests", uses: "HTTP Listening NIOCore NIOEmbedded NIOPosix NIOHTTP1"),
    Module(
        "HostingTests",
        uses: """
            Hosting HostingTLS Automata Multicast GlobalSnapshot GroupCommunication RollbackRecovery SpaceTime
            Paxos PeerLinks CSockets NIOCore NIOPosix
            """),
    Module("LMDBStoreTests", uses: "LMDBStore LayeredStore Automata Coordination CLMDB Member Paxos"),
    Module(
        "RuntimeTests",
        uses: """
            Runtime Member Replica Paxos Automata Coordination PeerLinks WriteAheadLog LayeredStore LMDBStore
            Lifecycle NIOCore NIOPosix
            """),
    Module(
        "ScheduledBackupsTests",
        uses: "ScheduledBackups CommandSupport Automata Coordination Member Paxos Replica Runtime TextForms"),
    Module(
        "SynodClientTests",
        uses: """
            SynodClient SynodClientTLS SynodTesting Automata Coordination Member GRPC EtcdDialect
            ChubbyDialect ChubbyProtocol NIOCore NIOPosix
            """),
    Module("SynodTestingTests", uses: "SynodClient SynodTesting"),
    Module(
        "ServerHostTests",
        uses: """
            CommandSupport ConsulAgent ConsulCLI ConsulWire Coordination Endpoints EtcdDialect Listening
            Runtime ScheduledBackups ServerCommands ServerConfiguration ServerHost TLS TextForms
            WriteAheadLog ZooKeeperDialect
            """),
    Module("TLSTests", uses: "TLS Listening NIOCore NIOEmbedded NIOPosix NIOSSL"),
    Module(
        "ZooKeeperDialectTests",
        uses: """
            ZooKeeperDialect Automata Coordination Listening Member NIOCore NIOEmbedded NIOPosix NIOHTTP1
            """),
]

/// The C libraries. `CLinux` declares what Swift's Glibc module leaves out, and is the only one that the cores use.
let linuxHeaders = Target.systemLibrary(name: "CLinux", path: "Sources/System/CLinux")
let conceptPages: Target = cTarget("CConceptPages")
let cLibraries: [Target] = [
    systemLibrary("CCrypt", debian: "libcrypt-dev"),
    systemLibrary("CCrypto", pkgConfig: "libcrypto", debian: "libssl-dev"),
    systemLibrary("CLMDB", pkgConfig: "lmdb", debian: "liblmdb-dev"),
    systemLibrary("CNghttp2", pkgConfig: "libnghttp2", debian: "libnghttp2-dev"),
    systemLibrary("CResolver", debian: "libc6-dev"),
    systemLibrary("CSimulatedLibc", debian: "libc6-dev"),
    systemLibrary("CXXHash", debian: "libxxhash-dev"),
    systemLibrary("CYaml", debian: "libyaml-dev"),
    systemLibrary("CZlib", pkgConfig: "zlib", debian: "zlib1g-dev"),
    cTarget("CConsoleFiles"),
    cTarget("CJemalloc", linking: "jemalloc"),
    cTarget("CKerberos"),
    cTarget("COldGlibc", linking: "m"),
    // The name of RE2's shared library changes with each Debian release, so a package could not depend on it.
    cTarget("CRE2", linking: ":libre2.a"),
    cTarget("CSockets"),
]

let packages: [Package.Dependency] = [
    .package(url: "https://github.com/apple/swift-nio", from: "2.101.2"),
    .package(url: "https://github.com/apple/swift-nio-http2", from: "1.46.0"),
    .package(url: "https://github.com/apple/swift-nio-ssl.git", from: "2.37.6"),
    // Its traits would link all of Foundation, with 40 MB of locale data.
    .package(url: "https://github.com/apple/swift-protobuf", from: "1.39.0", traits: []),
    .package(url: "https://github.com/apple/swift-distributed-tracing", from: "1.7.3"),
    .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.2"),
]

/// The modules of those packages. A program that asks for no traits does not fetch those that only the server needs.
let externalModules: [(name: String, package: String, isForServer: Bool)] = [
    ("ArgumentParser", "swift-argument-parser", true), ("SwiftProtobuf", "swift-protobuf", true),
    ("Tracing", "swift-distributed-tracing", true), ("NIOSSL", "swift-nio-ssl", false),
    ("NIOHTTP2", "swift-nio-http2", false), ("NIOHPACK", "swift-nio-http2", false),
    ("NIOCore", "swift-nio", false), ("NIOEmbedded", "swift-nio", false), ("NIOHTTP1", "swift-nio", false),
    ("NIOPosix", "swift-nio", false), ("NIOTLS", "swift-nio", false), ("NIOWebSocket", "swift-nio", false),
]

/// The modules that other packages can depend on.
let libraries: [String] = [
    "Automata", "LogicalTime", "Paxos", "Consensus", "Multicast", "GlobalSnapshot", "GroupCommunication",
    "Simulation", "ModelChecking", "Linearizability", "SpaceTime", "Exploration", "Hosting", "HostingTLS",
    "SynodClient", "SynodClientTLS", "SynodTesting",
]

/// The files and folders inside a module that are not compiled.
let excluded: [String: [String]] = [
    "ChubbyProtocol": ["proto"], "EtcdProtobuf": ["proto", "README.md"],
    "GroupProtobuf": ["proto", "README.md"], "FuzzTests": ["Driver"], "ReplicaTests": ["Scenarios"],
    "RunSolverTests": ["Published"], "SnapshotSimulationTests": ["Golden"],
]

// MARK: What this build contains

/// `Packaging/Study` consists of symlinks to this manifest and to `Sources`. A package that depends on that folder
/// gets the part `lab` without an environment variable, and without our tests.
let isStudyOnly: Bool = Context.packageDirectory.hasSuffix("/Packaging/Study")

func isSet(_ variable: String) -> Bool { Context.environment[variable] != nil }

let part: Part = isStudyOnly ? .lab : isSet("SYNOD_CORE") ? .core : isSet("SYNOD_LAB") ? .lab : .server

/// `make fuzz` sets this to the path of libFuzzer's library. Our modules then report coverage, and `FuzzTests` becomes
/// the executable `synod-fuzz`.
let fuzzRuntime: String? = part == .server ? Context.environment["SYNOD_FUZZ_RUNTIME"] : nil

/// The Makefile sets this to `release` or `coverage`. Other builds get none of the flags of these profiles, which
/// would keep a package from depending on a tag of this one.
let profile: String? = Context.environment["SYNOD_PROFILE"]

/// `make docs` adds the plugin that writes the pages of the libraries.
let plugins: [Package.Dependency] =
    isSet("SYNOD_DOCS")
    ? [.package(url: "https://github.com/swiftlang/swift-docc-plugin", from: "1.5.0")] : []

/// The release has only the tests with sweeps, large model checks or heavy load. They may use the internals of the lab and the
/// simulators, but not those of the server, which would then be optimized less.
let releaseTests: [String] = [
    "GroupSimulationTests", "LinearizabilityTests", "ModelsTests", "RunSolverTests", "SimulationTests",
    "SnapshotSimulationTests", "SynodClientTests",
]
/// These files of those tests use the internals of a library, so the release leaves them out.
let excludedFromRelease: [String: [String]] = [
    "SynodClientTests": ["ReconnectionTests.swift", "SocketErrorHandlerTests.swift"]
]
let builtTests: [Module] =
    isStudyOnly ? [] : tests.filter { profile != "release" || releaseTests.contains($0.name) }
let built: [Module] = (modules + builtTests).filter { $0.part <= part }

let products: [Product] =
    libraries.filter(built.map(\.name).contains).map { .library(name: $0, targets: [$0]) }
    + (part >= .lab ? [.executable(name: "synod-lab", targets: ["SynodLab"])] : [])
    + (part == .server
        ? [
            .executable(name: "synod", targets: ["synod"]),
            .executable(name: "synod-group", targets: ["SynodGroup"]),
            .executable(name: "synod-sim", targets: ["SynodSim"]),
        ] : [])
    + (fuzzRuntime != nil ? [.executable(name: "synod-fuzz", targets: ["FuzzTests"])] : [])

let package = Package(
    name: "synod",
    platforms: [.macOS(.v15)],
    products: products,
    traits: [
        .trait(name: "Server", description: "What the server needs beyond sockets: messages, flags, traces."),
        .default(enabledTraits: ["Server"]),
    ],
    dependencies: plugins + (part == .server ? packages : []),
    targets: built.map(target) + (part >= .lab ? [linuxHeaders, conceptPages] : [linuxHeaders])
        + (part == .server ? cLibraries : []),
    swiftLanguageModes: [.v6]
)

// MARK: From rows to targets

func target(_ module: Module) -> Target {
    let (name, path) = (module.name, path(of: module))
    let exclude: [String] =
        excluded[name, default: []] + (profile == "release" ? excludedFromRelease[name, default: []] : [])
    let uses: [Target.Dependency] = module.uses.map(dependency)
    let settings: [SwiftSetting] = swiftSettings(of: module)
    if name == "FuzzTests", let fuzzRuntime {
        return .executableTarget(
            name: name, dependencies: uses, path: path, exclude: ["Suites"],
            linkerSettings: [.unsafeFlags(["-Xlinker", fuzzRuntime]), .linkedLibrary("stdc++")])
    }
    if name.hasSuffix("Tests") {
        return .testTarget(
            name: name, dependencies: uses, path: path, exclude: exclude, swiftSettings: settings)
    }
    if module.folder == .programs {
        // gold would warn about the use of mktemp in Swift's static Foundation.
        let lld: [LinkerSetting] =
            part == .server ? [.unsafeFlags(["-use-ld=lld"], .when(configuration: .release))] : []
        // The lab builds without C libraries, but as part of a package it has the server's allocator and oldest glibc.
        let packaged: [Target.Dependency] =
            name == "SynodLab" && part == .server ? ["CJemalloc", "COldGlibc"] : []
        return .executableTarget(
            name: name, dependencies: uses + packaged, path: path, swiftSettings: settings,
            linkerSettings: name == "synod" ? [functionOrder()] : lld)
    }
    return .target(name: name, dependencies: uses, path: path, exclude: exclude, swiftSettings: settings)
}

/// A test is in the folder of the module that it is named after. Tests of the whole package are in `Tests` itself.
func path(of module: Module) -> String {
    let tested: Module? = modules.first { module.name.lowercased().hasPrefix($0.name.lowercased() + "test") }
    let folder: String? = (module.folder ?? tested?.folder).map {
        "\($0)".prefix(1).uppercased() + "\($0)".dropFirst()
    }
    return [module.folder == nil ? "Tests" : "Sources", folder, module.name].compactMap { $0 }
        .joined(separator: "/")
}

func dependency(_ name: String) -> Target.Dependency {
    guard let external = externalModules.first(where: { $0.name == name }) else { return .byName(name: name) }
    return .product(
        name: name, package: external.package,
        condition: external.isForServer ? .when(traits: ["Server"]) : nil)
}

func swiftSettings(of module: Module) -> [SwiftSetting] {
    if fuzzRuntime != nil, module.folder != nil, !module.name.hasSuffix("Protobuf") {
        return [.unsafeFlags(["-sanitize=fuzzer"])]
    }
    // By default, a second process would check the declarations of an unoptimized module again.
    let unoptimized: [String] = ["-Onone", "-no-emit-module-separately-wmo"]
    var flags: [String] = []
    // Optimizing the tests would take longer than running them.
    if profile == "release", module.folder == nil { flags += unoptimized }
    if profile == "release", [.lab, .simulators].contains(module.folder) { flags.append("-enable-testing") }
    if profile == "coverage", [.cluster, .frontends].contains(module.folder),
        !module.name.hasSuffix("Protobuf")
    {
        flags += ["-profile-generate", "-profile-coverage-mapping"]
    }
    if part == .server, staysUnoptimized(module) {
        // SwiftNIO's assertions must be on in all modules or in none.
        flags += unoptimized + ["-assert-config", "Release"]
    }
    return flags.isEmpty ? [] : [.unsafeFlags(flags, .when(configuration: .release))]
}

/// Optimization makes a module four times as slow to compile, so each profile spends it only where that pays.
func staysUnoptimized(_ module: Module) -> Bool {
    // These read flags, connect the other modules and print. Loops over data belong in lower layers.
    let wiring: [String] = [
        "synod", "ServerCommands", "ServerConfiguration", "ServerHost", "SynodGroup", "StudyCommands", "Lab",
    ]
    // The simulator sends little work through these.
    let lightlyUsed: [String] = [
        "AdminAPI", "AdminCLI", "ChubbyCLI", "ChubbyProxy", "ConsulAgent", "ConsulCLI", "ConsulRPC",
        "EtcdProtobuf", "GroupProtobuf", "GroupService", "Migration", "ScheduledBackups", "Serf",
        "ServerSimulation", "SynodTesting",
    ]
    switch profile {
    case "coverage" where [.lab, .simulators, .groups, .clients].contains(module.folder): return true
    case "coverage": return (wiring + lightlyUsed).contains(module.name)
    default: return wiring.contains(module.name)
    }
}

/// `Benchmarks/function_order.py` explains why the release orders its functions, which needs lld.
func functionOrder() -> LinkerSetting {
    let file = "\(Context.packageDirectory)/Packaging/function-order.txt"
    return .unsafeFlags(
        [
            "-use-ld=lld", "-Xlinker", "--no-warn-symbol-ordering", "-Xlinker",
            "--symbol-ordering-file=\(file)",
        ] + (profile == "coverage" ? ["-profile-generate"] : []),
        .when(configuration: .release))
}

func systemLibrary(_ name: String, pkgConfig: String? = nil, debian: String) -> Target {
    .systemLibrary(
        name: name, path: "Sources/System/\(name)", pkgConfig: pkgConfig, providers: [.apt([debian])])
}

func cTarget(_ name: String, linking library: String? = nil) -> Target {
    .target(name: name, path: "Sources/System/\(name)", linkerSettings: library.map { [.linkedLibrary($0)] })
}
