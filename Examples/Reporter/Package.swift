// swift-tools-version: 6.2
import PackageDescription

let package = Package(
    name: "Reporter",
    platforms: [.macOS(.v15)],
    dependencies: [
        .package(
            name: "synod-client", path: "../../Packaging/Client",
            traits: ["Logging", "ServiceLifecycle", "Configuration"]),
        .package(url: "https://github.com/hummingbird-project/hummingbird", from: "2.28.1"),
        .package(url: "https://github.com/apple/swift-configuration", from: "1.4.0", traits: []),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", from: "2.13.0"),
    ],
    targets: [
        .executableTarget(
            name: "Reporter",
            dependencies: [
                .product(name: "SynodClient", package: "synod-client"),
                .product(name: "Hummingbird", package: "hummingbird"),
                .product(name: "Configuration", package: "swift-configuration"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
            ]),
        .testTarget(
            name: "ReporterTests",
            dependencies: ["Reporter", .product(name: "SynodTesting", package: "synod-client")]),
    ])
