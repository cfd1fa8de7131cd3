// swift-tools-version: 6.1
import PackageDescription

// The manifest is a table of floors. A target may depend only on targets of a lower floor (or on the
// tools that stand beside the house); `check()` below refuses the package when one does not, and
// `Tests/ArchitectureTests` holds every `import` against the same table.

/// `Packaging/Study` is this manifest and `Sources` once more, by links. A package that depends on that
/// folder has the part `lab` without a variable in its environment, and so resolves no package of others.
let isStudyOnly = Context.packageDirectory.hasSuffix("/Packaging/Study")

/// How much of the house a build takes.
enum Part: Int {
    /// What runs in the server and needs neither a network stack nor a C library, and the tools that its tests
    /// need: `SYNOD_CORE=1`, `make core`.
    case core
    /// Also what studies the cores: models, scenarios, checkers and their commands: `SYNOD_LAB=1`, `make lab`.
    case lab
    /// Everything.
    case server
}

let part: Part =
    isStudyOnly
    ? .lab
    : Context.environment["SYNOD_CORE"] != nil
        ? .core : Context.environment["SYNOD_LAB"] != nil ? .lab : .server

func isBuilt(_ floor: Floor) -> Bool {
    floor.part.rawValue <= part.rawValue && !(isStudyOnly && floor.in == nil)
}

/// What only the server needs. A package that uses `Hosting` or a core asks for no traits, and never hears of it:
/// `.package(url: …, traits: [])`.
let ofServer = TargetDependencyCondition.when(traits: ["Server"])

let nio = Target.Dependency.product(name: "NIOCore", package: "swift-nio")
let nioEmbedded = Target.Dependency.product(name: "NIOEmbedded", package: "swift-nio")
let nioPosix = Target.Dependency.product(name: "NIOPosix", package: "swift-nio")
let nioHTTP1 = Target.Dependency.product(name: "NIOHTTP1", package: "swift-nio")
let nioHTTP2 = Target.Dependency.product(name: "NIOHTTP2", package: "swift-nio-http2")
let nioHPACK = Target.Dependency.product(name: "NIOHPACK", package: "swift-nio-http2")
let nioWebSocket = Target.Dependency.product(name: "NIOWebSocket", package: "swift-nio")
let tracing = Target.Dependency.product(
    name: "Tracing", package: "swift-distributed-tracing", condition: ofServer)
let nioTLS = Target.Dependency.product(name: "NIOTLS", package: "swift-nio")
let nioSSL = Target.Dependency.product(name: "NIOSSL", package: "swift-nio-ssl")
let protobuf = Target.Dependency.product(
    name: "SwiftProtobuf", package: "swift-protobuf", condition: ofServer)
let arguments = Target.Dependency.product(
    name: "ArgumentParser", package: "swift-argument-parser", condition: ofServer)

/// What a folder of `Sources` is for, and of which others its targets may use what.
enum Folder: String {
    case base = "Base"
    case protocols = "Protocols"
    case network = "Network"
    case cluster = "Cluster"
    case dialects = "Dialects"
    case groups = "Groups"
    case clients = "Clients"
    case study = "Study"
    case commands = "Commands"

    /// Nil for all of a folder. `System` has C libraries, which every folder may use.
    var uses: [(folder: Folder, targets: [String]?)] {
        switch self {
        case .base: []
        case .protocols, .network: [(.base, nil)]
        case .cluster: [(.base, nil), (.protocols, ["Paxos", "ChubbyProtocol"]), (.network, ["PeerLinks"])]
        case .dialects:
            [(.base, nil), (.protocols, ["ChubbyProtocol"]), (.network, nil), (.cluster, ["Coordination"])]
        case .groups: [(.base, nil), (.protocols, nil), (.network, nil)]
        case .clients:
            [
                (.base, nil), (.protocols, ["ChubbyProtocol", "ClientSessions"]),
                (.cluster, ["Coordination", "Member"]),
            ]
        case .study: [(.base, nil), (.protocols, nil), (.network, ["PeerLinks"]), (.cluster, nil)]
        case .commands:
            [.base, .protocols, .network, .cluster, .dialects, .groups, .clients, .study].map { ($0, nil) }
        }
    }

    func mayUse(_ target: String, in other: Folder) -> Bool {
        other == self
            || uses.contains { $0.folder == other && ($0.targets.map { $0.contains(target) } ?? true) }
    }
}

struct Floor {
    let level: Int
    let name: String
    /// Nil for what stands in `Tests`.
    var `in`: Folder?
    var uses: [String] = []
    var external: [Target.Dependency] = []
    var part = Part.server
}

let floors: [Floor] = [
    // L0 vocabulary
    Floor(level: 0, name: "Automata", in: .base, part: .core),
    Floor(level: 0, name: "LogicalTime", in: .base, uses: ["Automata"], part: .core),
    Floor(level: 0, name: "ProtobufWire", in: .base, part: .core),
    // L1 protocols
    Floor(level: 1, name: "ChubbyProtocol", in: .protocols, uses: ["ProtobufWire"], part: .core),
    Floor(level: 1, name: "Paxos", in: .protocols, uses: ["Automata"], part: .core),
    Floor(level: 1, name: "Consensus", in: .protocols, uses: ["Automata"], part: .core),
    Floor(level: 1, name: "Multicast", in: .protocols, uses: ["Automata"], part: .core),
    Floor(level: 1, name: "GlobalSnapshot", in: .protocols, uses: ["Automata", "LogicalTime"], part: .core),
    Floor(level: 1, name: "PeerLinks", in: .network, uses: ["Automata"], part: .core),
    // L2 replicated
    Floor(level: 2, name: "Replica", in: .cluster, uses: ["Automata", "Paxos"], part: .core),
    Floor(
        level: 2, name: "Coordination", in: .cluster, uses: ["Automata", "ProtobufWire", "ChubbyProtocol"],
        part: .core),
    Floor(
        level: 2, name: "ClientSessions", in: .protocols, uses: ["Automata", "ChubbyProtocol"], part: .core),
    Floor(
        level: 2, name: "GroupCommunication", in: .protocols,
        uses: ["Automata", "Paxos", "Multicast", "Consensus"],
        part: .core
    ),
    // L3 what a member decides, and durability
    Floor(
        level: 3, name: "Member", in: .cluster, uses: ["Automata", "Paxos", "Replica", "Coordination"],
        part: .core),
    Floor(
        level: 3, name: "RollbackRecovery", in: .protocols,
        uses: ["Automata", "GlobalSnapshot", "Multicast", "GroupCommunication"], part: .core),
    Floor(level: 3, name: "WriteAheadLog", in: .cluster, uses: ["Automata", "CLinux"], part: .core),
    Floor(level: 3, name: "LayeredStore", in: .cluster, uses: ["Coordination"], part: .core),
    // What whoever serves clients needs beside their protocol.
    Floor(level: 3, name: "Listening", in: .network, uses: ["CSockets"], external: [nio, nioPosix]),
    // L4 over libraries of others
    Floor(
        level: 4, name: "HTTP", in: .network, uses: ["CZlib", "Listening"],
        external: [nio, nioHTTP1]),
    Floor(level: 4, name: "DNS", in: .network),
    Floor(
        level: 4, name: "LMDBStore", in: .cluster,
        uses: ["Automata", "Coordination", "LayeredStore", "CLMDB", "CLinux", "CXXHash"]),
    Floor(
        level: 4, name: "GRPC", in: .network, uses: ["CNghttp2", "CZlib", "Listening"],
        external: [nio, nioPosix, nioHTTP1]),
    Floor(level: 4, name: "EtcdProtobuf", in: .dialects, external: [protobuf]),
    Floor(level: 4, name: "GroupProtobuf", in: .groups, external: [protobuf]),
    Floor(
        level: 4, name: "TLS", in: .network, uses: ["Listening", "CCrypto"],
        external: [nio, nioPosix, nioTLS, nioSSL]),
    // L5 hosts of protocols on sockets, and what all dialects have in common
    Floor(
        level: 5, name: "Endpoints", in: .dialects, uses: ["Coordination", "HTTP", "Listening", "CCrypto"],
        external: [nio, nioHTTP1]),
    Floor(
        level: 5, name: "Hosting", in: .groups,
        uses: [
            "Automata", "PeerLinks", "Multicast", "GlobalSnapshot", "GroupCommunication", "RollbackRecovery",
            "TextForms", "CSockets",
        ],
        external: [nio, nioPosix]),
    Floor(
        level: 5, name: "Runtime", in: .cluster,
        uses: [
            "Automata", "PeerLinks", "Paxos", "Replica", "Coordination", "Member", "WriteAheadLog",
            "LayeredStore", "LMDBStore", "CLinux", "CSockets",
        ],
        external: [nio, nioPosix]),
    Floor(
        level: 5, name: "SynodClient", in: .clients,
        uses: ["Automata", "ProtobufWire", "TextForms", "ChubbyProtocol", "ClientSessions"],
        external: [nio, nioPosix, nioHTTP2, nioHPACK]),
    // L6 dialects
    Floor(
        level: 6, name: "EtcdDialect", in: .dialects,
        uses: [
            "Automata", "Coordination", "Endpoints", "Listening", "GRPC", "HTTP", "TLS", "EtcdProtobuf",
            "CCrypt", "CCrypto",
        ],
        external: [nio, nioPosix, nioHTTP1, nioWebSocket, protobuf, tracing]),
    Floor(
        level: 6, name: "ZooKeeperDialect", in: .dialects,
        uses: [
            "Automata", "Coordination", "Endpoints", "Listening", "HTTP", "TextForms", "CCrypto", "CZlib",
        ],
        external: [nio, nioPosix, nioHTTP1]),
    Floor(
        level: 6, name: "ConsulDialect", in: .dialects,
        uses: [
            "Automata", "Coordination", "Endpoints", "Listening", "HTTP", "GRPC", "TLS", "DNS", "TextForms",
            "CCrypto", "CLinux", "CRE2",
        ],
        external: [nio, nioPosix, nioHTTP1, nioTLS]),
    Floor(
        level: 6, name: "ChubbyDialect", in: .dialects,
        uses: [
            "Automata", "ProtobufWire", "TextForms", "ChubbyProtocol", "Coordination", "Endpoints",
            "Listening", "GRPC", "HTTP", "TLS",
        ],
        external: [nio, nioHTTP1]),
    Floor(
        level: 6, name: "AdminAPI", in: .dialects,
        uses: [
            "Automata", "ChubbyProtocol", "Coordination", "Endpoints", "HTTP", "Listening", "TextForms",
            "CConsoleFiles",
        ],
        external: [nio, nioPosix, nioHTTP1]),
    // beside the house
    Floor(level: 0, name: "Simulation", in: .study, uses: ["Automata", "LogicalTime"], part: .core),
    Floor(level: 0, name: "ModelChecking", in: .study, uses: ["Automata"], part: .core),
    Floor(level: 0, name: "TextForms", in: .base, part: .core),
    Floor(level: 0, name: "Linearizability", in: .study, uses: ["TextForms"], part: .core),
    Floor(level: 0, name: "SpaceTime", in: .study, uses: ["TextForms"], part: .lab),
    // L6 compose
    Floor(
        level: 6, name: "SnapshotSimulation", in: .study,
        uses: [
            "Automata", "LogicalTime", "GlobalSnapshot", "GroupCommunication", "RollbackRecovery",
            "Simulation", "TextForms",
        ], part: .lab),
    Floor(
        level: 6, name: "ClusterSimulation", in: .study,
        uses: [
            "Automata", "PeerLinks", "Paxos", "Replica", "Coordination", "Member", "WriteAheadLog",
            "LayeredStore", "Simulation", "Linearizability", "ChubbyProtocol", "ClientSessions",
        ], part: .core
    ),
    Floor(
        level: 6, name: "Impossibility", in: .study,
        uses: ["Automata", "Paxos", "Consensus", "Simulation"],
        part: .lab),
    Floor(
        level: 6, name: "GroupSimulation", in: .study,
        uses: ["Automata", "Multicast", "GroupCommunication", "Simulation", "TextForms"],
        part: .lab),
    Floor(
        level: 6, name: "Models", in: .study,
        uses: [
            "Automata", "Paxos", "Consensus", "GlobalSnapshot", "Multicast", "GroupCommunication",
            "ModelChecking", "TextForms", "ChubbyProtocol", "ClientSessions", "Coordination",
        ], part: .lab),
    // Apart from `Hosting`, so that only who encrypts builds the library for it.
    Floor(level: 6, name: "HostingTLS", in: .groups, uses: ["Hosting"], external: [nio, nioSSL]),
    Floor(level: 6, name: "SynodClientTLS", in: .clients, uses: ["SynodClient"], external: [nio, nioSSL]),
    Floor(
        level: 6, name: "SynodTesting", in: .clients,
        uses: ["SynodClient", "Automata", "ProtobufWire", "ChubbyProtocol", "Coordination", "Member"],
        external: [nio]),
    Floor(
        level: 6, name: "GroupService", in: .groups, uses: ["Hosting", "GRPC", "Listening", "GroupProtobuf"],
        external: [nio, nioPosix, protobuf]),
    Floor(
        level: 6, name: "Exploration", in: .study,
        uses: ["Automata", "ModelChecking", "SpaceTime", "TextForms"], part: .lab
    ),
    Floor(
        level: 6, name: "RunSolver", in: .study,
        uses: [
            "Automata", "LogicalTime", "Paxos", "Consensus", "Multicast", "GlobalSnapshot", "Simulation",
            "SpaceTime", "TextForms",
        ], part: .lab),
    // L7 to look at
    Floor(
        level: 7, name: "Lab", in: .study,
        uses: [
            "Automata", "Paxos", "Consensus", "GlobalSnapshot", "Multicast", "GroupCommunication", "Replica",
            "Simulation", "SpaceTime", "TextForms", "SnapshotSimulation", "Impossibility", "ChubbyProtocol",
            "ClientSessions", "Coordination", "Models", "Exploration", "RunSolver",
        ], part: .lab),
    // L8 the commands that study
    Floor(
        level: 8, name: "StudyCommands", in: .study,
        uses: [
            "Simulation", "TextForms", "Lab", "Exploration", "SpaceTime", "ModelChecking", "Impossibility",
            "GroupSimulation", "Linearizability", "SnapshotSimulation",
            "ClusterSimulation",
            "Models", "RunSolver",
        ],
        part: .lab),
    // The programs that `synod` contains beside the server, and the code that they share with it.
    Floor(
        level: 7, name: "CommandSupport", in: .commands,
        uses: [
            "Automata", "CLinux", "ConsulDialect", "Coordination", "HTTP", "Hosting", "Listening", "Runtime",
            "TLS", "TextForms", "WriteAheadLog",
        ], external: [nio, nioPosix, nioHTTP1, arguments]),
    Floor(
        level: 8, name: "ConsulCLI", in: .commands,
        uses: ["CommandSupport", "ConsulDialect", "TLS", "TextForms", "WriteAheadLog"],
        external: [nio, nioPosix, nioHTTP1]),
    Floor(
        level: 9, name: "ConsulAgent", in: .commands,
        uses: [
            "CommandSupport", "ConsulCLI", "ConsulDialect", "Coordination", "HTTP", "Listening", "Runtime",
            "TLS", "TextForms",
        ], external: [nio, nioPosix, nioHTTP1]),
    Floor(
        level: 8, name: "AdminCLI", in: .commands,
        uses: ["AdminAPI", "CommandSupport", "Coordination", "Runtime", "TLS", "TextForms"],
        external: [nioHTTP1]),
    Floor(
        level: 9, name: "Migration", in: .commands,
        uses: [
            "AdminAPI", "AdminCLI", "Automata", "CommandSupport", "ConsulCLI", "ConsulDialect",
            "Coordination",
            "EtcdDialect", "ProtobufWire", "Runtime", "SynodClient", "TLS", "TextForms", "ZooKeeperDialect",
        ], external: [nio, nioPosix, nioHTTP1]),
    Floor(
        level: 8, name: "ScheduledBackups", in: .commands,
        uses: ["Automata", "CCrypto", "CommandSupport", "Coordination", "Endpoints", "TLS", "WriteAheadLog"],
        external: [nioHTTP1]),
    Floor(
        level: 8, name: "ChubbyCLI", in: .commands,
        uses: ["ChubbyProtocol", "CommandSupport", "SynodClient", "SynodClientTLS"],
        external: [nio, nioPosix, arguments]),
    Floor(
        level: 9, name: "ChubbyProxy", in: .commands,
        uses: [
            "Automata", "ChubbyCLI", "ChubbyDialect", "ChubbyProtocol", "CommandSupport", "Coordination",
            "GRPC", "Hosting", "Listening", "Runtime", "SynodClient",
        ], external: [nio, nioPosix, arguments]),
]

/// L10: the commands. `synod` composes everything; `synod-lab` needs no network stack.
let command = Floor(
    level: 10, name: "synod", in: .commands,
    uses: [
        "Automata", "Paxos", "Replica", "Coordination", "WriteAheadLog", "LMDBStore", "Runtime", "Listening",
        "GRPC", "HTTP", "TLS", "Endpoints", "EtcdDialect", "ZooKeeperDialect", "ConsulDialect", "Hosting",
        "ChubbyProtocol", "ChubbyDialect", "GroupService", "StudyCommands", "CommandSupport", "ConsulCLI",
        "ConsulAgent", "ChubbyCLI", "ChubbyProxy", "AdminAPI", "AdminCLI", "ScheduledBackups",
        "Migration", "TextForms", "CLinux", "CJemalloc", "CResolver", "CYaml",
    ],
    external: [nio, nioPosix, nioHTTP1, arguments])

let studyProgram = Floor(level: 9, name: "SynodLab", in: .commands, uses: ["StudyCommands"], part: .lab)

/// Test targets, with what they use beyond the target they are named after.
let tests: [Floor] = [
    Floor(level: 10, name: "ArchitectureTests", part: .core),
    Floor(level: 10, name: "AutomataTests", uses: ["Automata"], part: .core),
    Floor(level: 10, name: "LogicalTimeTests", uses: ["LogicalTime", "Automata"], part: .core),
    Floor(level: 10, name: "PeerLinksTests", uses: ["PeerLinks", "Automata"], part: .core),
    Floor(
        level: 10, name: "PaxosTests", uses: ["ModelChecking", "Simulation", "Paxos", "Automata"], part: .core
    ),
    Floor(
        level: 10, name: "GlobalSnapshotTests", uses: ["GlobalSnapshot", "Automata", "LogicalTime"],
        part: .core
    ),
    Floor(
        level: 10, name: "SnapshotSimulationTests",
        uses: [
            "SnapshotSimulation", "RollbackRecovery", "GlobalSnapshot", "Simulation", "Automata",
            "LogicalTime",
        ], part: .lab),
    Floor(level: 10, name: "ReplicaTests", uses: ["Replica", "Paxos", "Automata"], part: .core),
    Floor(
        level: 10, name: "MemberTests", uses: ["Member", "Replica", "Paxos", "Coordination", "Automata"],
        part: .core),
    Floor(
        level: 10, name: "CoordinationTests",
        uses: ["Coordination", "Member", "Automata", "Paxos", "ChubbyProtocol", "ProtobufWire"], part: .core),
    Floor(
        level: 10, name: "ClientSessionsTests",
        uses: ["ClientSessions", "ChubbyProtocol", "ProtobufWire", "Automata"], part: .core),
    Floor(
        level: 10, name: "WriteAheadLogTests", uses: ["WriteAheadLog", "Automata", "Simulation", "CLinux"],
        part: .core),
    Floor(
        level: 10, name: "SimulationTests",
        uses: [
            "ClusterSimulation", "Simulation", "Replica", "Paxos", "Automata", "LogicalTime", "Coordination",
            "LayeredStore",
        ], part: .core),
    Floor(level: 10, name: "ConsensusTests", uses: ["Consensus", "Automata", "Simulation"], part: .core),
    Floor(level: 10, name: "RunSolverTests", uses: ["RunSolver", "Simulation", "SpaceTime"], part: .lab),
    Floor(level: 10, name: "SpaceTimeTests", uses: ["SpaceTime", "TextForms"], part: .lab),
    Floor(
        level: 10, name: "LabTests", uses: ["Lab", "Exploration", "ModelChecking", "Models", "SpaceTime"],
        part: .lab),
    Floor(
        level: 10, name: "ExplorationTests",
        uses: ["Exploration", "ModelChecking", "SpaceTime", "Automata"], part: .lab),
    Floor(
        level: 10, name: "StudyCommandsTests",
        uses: ["StudyCommands", "Lab", "Linearizability", "TextForms"],
        part: .lab),
    Floor(
        level: 10, name: "ImpossibilityTests",
        uses: ["Impossibility", "Paxos", "Consensus", "Automata", "Simulation"], part: .lab),
    Floor(
        level: 10, name: "MulticastTests", uses: ["Multicast", "Automata", "Simulation", "ModelChecking"],
        part: .core),
    Floor(
        level: 10, name: "GroupSimulationTests", uses: ["GroupSimulation", "Multicast"], part: .lab),
    Floor(
        level: 10, name: "GroupCommunicationTests",
        uses: ["GroupCommunication", "Multicast", "Paxos", "Automata", "Simulation"], part: .core),
    Floor(
        level: 10, name: "RollbackRecoveryTests",
        uses: [
            "RollbackRecovery", "GroupCommunication", "GlobalSnapshot", "Multicast", "Paxos", "Automata",
            "Simulation",
        ], part: .core),
    Floor(level: 10, name: "ModelCheckingTests", uses: ["ModelChecking", "Automata"], part: .core),
    Floor(
        level: 10, name: "ModelsTests", uses: ["Models", "ModelChecking", "GlobalSnapshot", "Automata"],
        part: .lab),
    Floor(
        level: 10, name: "PublicInterfaceTests",
        uses: [
            "Automata", "LogicalTime", "Paxos", "Consensus", "Multicast", "GlobalSnapshot",
            "GroupCommunication", "Simulation", "Linearizability",
        ],
        part: .lab
    ),
    Floor(
        level: 10, name: "LinearizabilityTests", uses: ["Linearizability"], part: .lab),
    Floor(
        level: 10, name: "LMDBStoreTests",
        uses: ["LMDBStore", "LayeredStore", "Automata", "Coordination", "CLMDB"]),
    Floor(
        level: 10, name: "RuntimeTests",
        uses: [
            "Runtime", "Member", "Replica", "Paxos", "Automata", "Coordination", "PeerLinks",
            "WriteAheadLog", "LayeredStore", "LMDBStore",
        ],
        external: [nio, nioPosix]),
    Floor(
        level: 10, name: "HostingTests",
        uses: [
            "Hosting", "HostingTLS", "Automata", "Multicast", "GlobalSnapshot", "GroupCommunication",
            "RollbackRecovery",
            "SpaceTime", "Paxos", "PeerLinks",
        ],
        external: [nio, nioPosix]),
    Floor(
        level: 10, name: "GroupServiceTests",
        uses: ["GroupService", "GroupProtobuf", "Hosting", "GRPC", "GRPCTestSupport"],
        external: [nio, nioPosix, protobuf]),
    Floor(
        level: 10, name: "GRPCTests", uses: ["GRPC", "Listening", "GRPCTestSupport", "CNghttp2"],
        external: [nio, nioPosix, nioHTTP1, nioEmbedded]),
    Floor(
        level: 10, name: "HTTPTests", uses: ["HTTP", "Listening"],
        external: [nio, nioEmbedded, nioPosix, nioHTTP1]),
    Floor(
        level: 10, name: "EtcdDialectTests",
        uses: [
            "EtcdDialect", "EtcdProtobuf", "Automata", "Coordination", "Endpoints", "Listening", "Member",
            "GRPC", "GRPCTestSupport", "CZlib", "Simulation",
        ],
        external: [nio, nioEmbedded, nioPosix, nioHTTP1, protobuf]),
    Floor(
        level: 10, name: "TLSTests", uses: ["TLS", "Listening"],
        external: [nio, nioEmbedded, nioPosix, nioSSL]),
    Floor(
        level: 10, name: "ZooKeeperDialectTests",
        uses: ["ZooKeeperDialect", "Automata", "Coordination", "Listening", "Member"],
        external: [nio, nioEmbedded, nioPosix, nioHTTP1]),
    Floor(
        level: 10, name: "SynodTests",
        uses: [
            "synod", "Runtime", "Coordination", "Listening", "TLS", "EtcdDialect", "ZooKeeperDialect",
            "WriteAheadLog", "TextForms", "CommandSupport", "ConsulCLI", "ConsulAgent", "ScheduledBackups",
            "Endpoints",
        ]),
    Floor(
        level: 10, name: "SynodClientTests",
        uses: [
            "SynodClient", "SynodClientTLS", "SynodTesting", "Automata", "Coordination", "Member", "GRPC",
            "EtcdDialect",
            "ChubbyDialect", "ChubbyProtocol",
        ],
        external: [nio, nioPosix]),
    Floor(level: 10, name: "SynodTestingTests", uses: ["SynodClient", "SynodTesting"]),
    Floor(
        level: 10, name: "AdminAPITests", uses: ["AdminAPI", "Coordination", "Endpoints"], external: [nio]),
    Floor(
        level: 10, name: "ScheduledBackupsTests",
        uses: ["ScheduledBackups", "CommandSupport", "Automata", "Coordination"]),
    Floor(level: 10, name: "DNSTests", uses: ["DNS"]),
    Floor(
        level: 10, name: "ConsulDialectTests",
        uses: [
            "ConsulDialect", "Coordination", "Endpoints", "Member", "Automata", "DNS", "HTTP", "TextForms",
        ],
        external: [nio, nioPosix, nioEmbedded]),
    Floor(
        level: 10, name: "CounterTests",
        uses: ["synod", "CommandSupport", "Coordination", "Endpoints", "Listening", "Runtime"],
        external: [nio, nioPosix]),
    Floor(
        level: 10, name: "FuzzTests",
        uses: [
            "Automata", "ProtobufWire", "TextForms", "ChubbyProtocol", "Paxos", "Replica", "Coordination",
            "Member", "Runtime", "HTTP", "GRPC", "DNS", "Endpoints", "EtcdProtobuf", "EtcdDialect",
            "ZooKeeperDialect", "ConsulDialect", "ChubbyDialect", "ConsulAgent",
        ],
        external: [nio, nioEmbedded, nioHTTP1]),
]

/// What several test targets share.
let testSupport: [Floor] = [
    Floor(level: 10, name: "GRPCTestSupport", uses: ["CNghttp2"], external: [nio, nioPosix])
]

func check(_ floor: Floor) {
    for used in floor.uses {
        guard let below = floors.first(where: { $0.name == used }) else { continue }
        precondition(
            below.part.rawValue <= floor.part.rawValue,
            "\(floor.name) may not depend on \(used): it is not always built")
        let sidewaysInVocabulary = floor.level == 0 && below.level == 0
        precondition(
            below.level < floor.level || sidewaysInVocabulary,
            "\(floor.name) (L\(floor.level)) may not depend on \(used) (L\(below.level)): arrows point down"
        )
        if let folder = floor.in, let other = below.in {
            precondition(
                folder.mayUse(used, in: other),
                "\(floor.name) may not depend on \(used): \(folder.rawValue) does not use that of \(other.rawValue)"
            )
        }
    }
}

/// `SYNOD_STRICT=1` makes every warning of our own targets an error (`make check`).
let settings: [SwiftSetting] =
    [.swiftLanguageMode(.v6)]
    + (Context.environment["SYNOD_STRICT"] != nil ? [.unsafeFlags(["-warnings-as-errors"])] : [])

/// The server's release does not optimise these targets. They read flags, connect the parts and print, and the build
/// ends with them: optimised, they keep one core busy for a minute while the others wait. Loops over data belong below.
/// `SYNOD_UNOPTIMIZED` names further targets, separated by commas, for a faster build while you work on them.
let unoptimised =
    (part == .server ? ["synod", "StudyCommands", "Lab"] : [])
    + (Context.environment["SYNOD_UNOPTIMIZED"] ?? "").split(separator: ",").map(String.init)

/// `make fuzz` sets `SYNOD_FUZZ_RUNTIME` to the path of libFuzzer's library. Our modules then report
/// coverage, and `FuzzTests` is built as the executable `synod-fuzz` instead of as tests.
let fuzzRuntime: String? = part == .server ? Context.environment["SYNOD_FUZZ_RUNTIME"] : nil

/// The Makefile sets `SYNOD_TESTABLE_RELEASE=1`, so that the release binary and the Swift tests share one build.
let isReleaseTestable: Bool = Context.environment["SYNOD_TESTABLE_RELEASE"] != nil

/// The Makefile's release optimizes these targets for size, which keeps the binary below 50 MB. None limits the server's
/// throughput. Other builds get no such flag, because it would keep a package from depending on a tag.
let optimizedForSize: [String] =
    isReleaseTestable
    ? [
        "AdminAPI", "ConsulAgent", "ConsulCLI", "ChubbyCLI", "CommandSupport", "ChubbyProxy", "Migration",
        "AdminCLI", "ScheduledBackups", "EtcdProtobuf", "GroupProtobuf", "SynodClient",
        "SpaceTime", "GroupSimulation", "SnapshotSimulation", "Exploration", "Impossibility", "RunSolver",
    ] : []

/// By default, a second process would check the declarations of an unoptimized module again.
let withoutOptimization: [String] = ["-Onone", "-no-emit-module-separately-wmo"]

func swiftSettings(of floor: Floor) -> [SwiftSetting] {
    if fuzzRuntime != nil, !floor.name.hasSuffix("Protobuf") {
        return settings + [.unsafeFlags(["-sanitize=fuzzer"])]
    }
    var flags: [String] = []
    if unoptimised.contains(floor.name) {
        flags += withoutOptimization + ["-assert-config", "Release"]
    } else if optimizedForSize.contains(floor.name) {
        flags.append("-Osize")
    }
    // With a section for each function, the linker leaves out those that only the tests call.
    if isReleaseTestable { flags += ["-enable-testing", "-Xfrontend", "-function-sections"] }
    return flags.isEmpty ? settings : settings + [.unsafeFlags(flags, .when(configuration: .release))]
}

/// Optimizing the tests themselves would take longer than running them.
let testSettings: [SwiftSetting] =
    settings + (isReleaseTestable ? [.unsafeFlags(withoutOptimization, .when(configuration: .release))] : [])

func path(_ floor: Floor) -> String { "Sources/\(floor.in!.rawValue)/\(floor.name)" }

/// Tests are in the folder that has the target they are named after. Tests of the whole package are in `Tests` itself.
func testPath(_ floor: Floor) -> String {
    let tested = (floors + [command]).first {
        floor.name.lowercased().hasPrefix($0.name.lowercased() + "test")
    }
    return ["Tests", tested?.in?.rawValue, floor.name].compactMap { $0 }.joined(separator: "/")
}

func target(_ floor: Floor) -> Target {
    check(floor)
    return .target(
        name: floor.name, dependencies: floor.uses.map { .init(stringLiteral: $0) } + floor.external,
        path: path(floor),
        exclude: floor.name.hasSuffix("Protobuf")
            ? ["proto", "README.md"] : floor.name == "ChubbyProtocol" ? ["proto"] : [],
        swiftSettings: swiftSettings(of: floor))
}

/// What tests read as text.
let stories = [
    "ReplicaTests": ["Scenarios"], "SnapshotSimulationTests": ["Golden"], "RunSolverTests": ["Published"],
]

func testTarget(_ floor: Floor) -> Target {
    check(floor)
    if floor.name == "FuzzTests", let fuzzRuntime { return fuzzTarget(floor, runtime: fuzzRuntime) }
    return .testTarget(
        name: floor.name, dependencies: floor.uses.map { .init(stringLiteral: $0) } + floor.external,
        path: testPath(floor), exclude: stories[floor.name] ?? (floor.name == "FuzzTests" ? ["Driver"] : []),
        swiftSettings: testSettings)
}

func fuzzTarget(_ floor: Floor, runtime: String) -> Target {
    .executableTarget(
        name: floor.name, dependencies: floor.uses.map { .init(stringLiteral: $0) } + floor.external,
        path: testPath(floor), exclude: ["Suites"], swiftSettings: settings,
        linkerSettings: [.unsafeFlags(["-Xlinker", runtime]), .linkedLibrary("stdc++")])
}

func testSupportTarget(_ floor: Floor) -> Target {
    check(floor)
    return .target(
        name: floor.name, dependencies: floor.uses.map { .init(stringLiteral: $0) } + floor.external,
        path: testPath(floor), swiftSettings: testSettings)
}

func executableTarget(_ floor: Floor) -> Target {
    check(floor)
    return .executableTarget(
        name: floor.name, dependencies: floor.uses.map { .init(stringLiteral: $0) } + floor.external,
        path: path(floor), swiftSettings: swiftSettings(of: floor),
        linkerSettings: floor.name == command.name ? [releaseLayout()] : [])
}

/// Packed relocations make the server's binary 3 MB smaller. They need glibc 2.36, and the toolchain's default linker
/// cannot write them. `Benchmarks/function_order.py` explains the order of the functions.
func releaseLayout() -> LinkerSetting {
    let flags: [String] = [
        "-z", "pack-relative-relocs", "--no-warn-symbol-ordering",
        "--symbol-ordering-file=\(Context.packageDirectory)/Packaging/function-order.txt",
    ]
    return .unsafeFlags(["-use-ld=lld"] + flags.flatMap { ["-Xlinker", $0] }, .when(configuration: .release))
}

let systemLibraries: [Target] = [
    .systemLibrary(
        name: "CLMDB", path: "Sources/System/CLMDB", pkgConfig: "lmdb", providers: [.apt(["liblmdb-dev"])]),
    .systemLibrary(name: "CCrypt", path: "Sources/System/CCrypt", providers: [.apt(["libcrypt-dev"])]),
    .systemLibrary(
        name: "CCrypto", path: "Sources/System/CCrypto", pkgConfig: "libcrypto",
        providers: [.apt(["libssl-dev"])]),
    .systemLibrary(
        name: "CNghttp2", path: "Sources/System/CNghttp2", pkgConfig: "libnghttp2",
        providers: [.apt(["libnghttp2-dev"])]),
    .systemLibrary(
        name: "CZlib", path: "Sources/System/CZlib", pkgConfig: "zlib", providers: [.apt(["zlib1g-dev"])]),
    .systemLibrary(name: "CYaml", path: "Sources/System/CYaml", providers: [.apt(["libyaml-dev"])]),
    .systemLibrary(name: "CXXHash", path: "Sources/System/CXXHash", providers: [.apt(["libxxhash-dev"])]),
    .systemLibrary(name: "CResolver", path: "Sources/System/CResolver"),
    .target(
        name: "CJemalloc", path: "Sources/System/CJemalloc", linkerSettings: [.linkedLibrary("jemalloc")]),
    .target(name: "CConsoleFiles", path: "Sources/System/CConsoleFiles"),
    // The name of RE2's shared library changes with each Debian release, so a package could not depend on it.
    .target(name: "CRE2", path: "Sources/System/CRE2", linkerSettings: [.linkedLibrary(":libre2.a")]),
]

/// What every program with sockets reads them with. Nothing imports it: it is linked where a target depends on it.
let sockets = Target.target(name: "CSockets", path: "Sources/System/CSockets")

/// What Swift's Glibc module leaves out: headers only, so that the cores' build has it too.
let systemCalls = Target.systemLibrary(name: "CLinux", path: "Sources/System/CLinux")

/// `SYNOD_DOCS=1` adds what writes the pages of the public libraries (`make docs`).
let documentation: [Package.Dependency] =
    Context.environment["SYNOD_DOCS"] == nil
    ? [] : [.package(url: "https://github.com/swiftlang/swift-docc-plugin", from: "1.5.0")]

let package = Package(
    name: "synod",
    platforms: [.macOS(.v15)],
    products: [
        .library(name: "Automata", targets: ["Automata"]),
        .library(name: "LogicalTime", targets: ["LogicalTime"]),
        .library(name: "Paxos", targets: ["Paxos"]),
        .library(name: "Consensus", targets: ["Consensus"]),
        .library(name: "Multicast", targets: ["Multicast"]),
        .library(name: "GlobalSnapshot", targets: ["GlobalSnapshot"]),
        .library(name: "GroupCommunication", targets: ["GroupCommunication"]),
        .library(name: "Replica", targets: ["Replica"]),
        .library(name: "Simulation", targets: ["Simulation"]),
        .library(name: "ModelChecking", targets: ["ModelChecking"]),
    ]
        + (part == .core
            ? []
            : [
                .library(name: "Linearizability", targets: ["Linearizability"]),
                .library(name: "SpaceTime", targets: ["SpaceTime"]),
                .library(name: "Exploration", targets: ["Exploration"]),
                .executable(name: "synod-lab", targets: ["SynodLab"]),
            ])
        + (part != .server
            ? []
            : [
                .executable(name: "synod", targets: ["synod"]), .library(name: "GRPC", targets: ["GRPC"]),
                .library(name: "Hosting", targets: ["Hosting"]),
                .library(name: "HostingTLS", targets: ["HostingTLS"]),
                .library(name: "SynodClient", targets: ["SynodClient"]),
                .library(name: "SynodClientTLS", targets: ["SynodClientTLS"]),
                .library(name: "SynodTesting", targets: ["SynodTesting"]),
            ]),
    traits: [
        .trait(name: "Server", description: "What the server needs beyond sockets: messages, flags, traces."),
        .default(enabledTraits: ["Server"]),
    ],
    dependencies: part != .server
        ? documentation
        : documentation + [
            .package(url: "https://github.com/apple/swift-nio", from: "2.101.2"),
            .package(url: "https://github.com/apple/swift-nio-http2", from: "1.46.0"),
            .package(url: "https://github.com/apple/swift-nio-ssl.git", from: "2.37.6"),
            // Its traits would bring all of Foundation, with 40 MB of tables for languages.
            .package(url: "https://github.com/apple/swift-protobuf", from: "1.39.0", traits: []),
            .package(url: "https://github.com/apple/swift-distributed-tracing", from: "1.7.3"),
            .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.2"),
        ],
    targets: floors.filter(isBuilt).map(target) + tests.filter(isBuilt).map(testTarget)
        + testSupport.filter(isBuilt).map(testSupportTarget)
        + [studyProgram, command].filter(isBuilt).map(executableTarget)
        + [systemCalls] + (part == .server ? systemLibraries + [sockets] : [])
)

if fuzzRuntime != nil { package.products.append(.executable(name: "synod-fuzz", targets: ["FuzzTests"])) }
