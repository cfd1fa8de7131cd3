// swift-tools-version: 6.2
import PackageDescription

// SwiftPM requires every target name in a dependency graph to be unique. The modules that the client shares with the
// server therefore get the prefix Synod here, and module aliases let their sources keep the usual `import` lines.

/// The shared modules, each with those that it imports.
let shared: KeyValuePairs<String, [String]> = [
    "Automata": [],
    "ProtobufWire": [],
    "TextForms": [],
    "ChubbyProtocol": ["ProtobufWire"],
    "ClientSessions": ["Automata", "ChubbyProtocol"],
    "Paxos": ["Automata"],
    "Replica": ["Automata", "Paxos"],
    "Coordination": ["Automata", "ProtobufWire", "ChubbyProtocol"],
    "Member": ["Automata", "Paxos", "Replica", "Coordination"],
]

let aliases: [SwiftSetting] = [
    .unsafeFlags(shared.flatMap { ["-module-alias", "\($0.key)=Synod\($0.key)"] })
]

func prefixed(_ names: [String]) -> [Target.Dependency] { names.map { .target(name: "Synod" + $0) } }

func product(_ name: String, of package: String, trait: String? = nil) -> Target.Dependency {
    .product(name: name, package: package, condition: trait.flatMap { .when(traits: [$0]) })
}

let sharedTargets: [Target] = shared.map { name, imports in
    .target(
        name: "Synod" + name, dependencies: prefixed(imports),
        exclude: name == "ChubbyProtocol" ? ["proto"] : [], swiftSettings: aliases)
}

let clientDependencies: [Target.Dependency] = [
    product("NIOCore", of: "swift-nio"),
    product("NIOPosix", of: "swift-nio"),
    product("NIOHTTP2", of: "swift-nio-http2"),
    product("NIOHPACK", of: "swift-nio-http2"),
    product("Logging", of: "swift-log", trait: "Logging"),
    product("CoreMetrics", of: "swift-metrics", trait: "Metrics"),
    product("Tracing", of: "swift-distributed-tracing", trait: "Tracing"),
    product("ServiceLifecycle", of: "swift-service-lifecycle", trait: "ServiceLifecycle"),
    product("Configuration", of: "swift-configuration", trait: "Configuration"),
]

let testDependencies: [Target.Dependency] = [
    product("InMemoryLogging", of: "swift-log", trait: "Logging"),
    product("MetricsTestKit", of: "swift-metrics", trait: "Metrics"),
    product("InMemoryTracing", of: "swift-distributed-tracing", trait: "Tracing"),
    product("ConfigurationTesting", of: "swift-configuration", trait: "Configuration"),
]

let package = Package(
    name: "synod-client",
    platforms: [.macOS(.v15)],
    products: [
        .library(name: "SynodClient", targets: ["SynodClient"]),
        .library(name: "SynodClientTLS", targets: ["SynodClientTLS"]),
        .library(name: "SynodTesting", targets: ["SynodTesting"]),
    ],
    traits: [
        .trait(name: "Logging", description: "Logs lost connections, leases and sessions with swift-log."),
        .trait(name: "Metrics", description: "Counts and times calls with swift-metrics."),
        .trait(name: "Tracing", description: "Records a span for each call with swift-distributed-tracing."),
        .trait(name: "ServiceLifecycle", description: "Services for elections, registrations and sessions."),
        .trait(name: "Configuration", description: "A swift-configuration provider that reloads live."),
    ],
    dependencies: [
        .package(url: "https://github.com/apple/swift-nio", from: "2.101.2"),
        .package(url: "https://github.com/apple/swift-nio-http2", from: "1.46.0"),
        .package(url: "https://github.com/apple/swift-nio-ssl", from: "2.37.6"),
        .package(url: "https://github.com/apple/swift-log", from: "1.16.2"),
        .package(url: "https://github.com/apple/swift-metrics", from: "2.13.0"),
        .package(url: "https://github.com/apple/swift-distributed-tracing", from: "1.7.3"),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", from: "2.13.0"),
        .package(url: "https://github.com/apple/swift-configuration", from: "1.4.0", traits: []),
    ],
    targets: sharedTargets + [
        .target(
            name: "SynodClient",
            dependencies: prefixed([
                "Automata", "ProtobufWire", "TextForms", "ChubbyProtocol", "ClientSessions",
            ])
                + clientDependencies,
            swiftSettings: aliases),
        .target(
            name: "SynodClientTLS",
            dependencies: [
                "SynodClient", product("NIOCore", of: "swift-nio"), product("NIOSSL", of: "swift-nio-ssl"),
            ]),
        .target(
            name: "SynodTesting",
            dependencies: prefixed([
                "Client", "Automata", "ProtobufWire", "ChubbyProtocol", "Coordination", "Member",
            ])
                + [product("NIOCore", of: "swift-nio")],
            swiftSettings: aliases),
        .testTarget(
            name: "SynodTestingTests", dependencies: ["SynodClient", "SynodTesting"] + testDependencies),
    ])
