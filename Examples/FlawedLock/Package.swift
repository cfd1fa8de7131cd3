// swift-tools-version: 6.1
import PackageDescription

let package = Package(
    name: "FlawedLock",
    // The part of Synod that needs no package of others.
    dependencies: [.package(name: "synod", path: "../../Packaging/Study")],
    targets: [
        .executableTarget(
            name: "FlawedLock",
            dependencies: [
                .product(name: "Exploration", package: "synod"),
                .product(name: "ModelChecking", package: "synod"),
            ],
            swiftSettings: [.swiftLanguageMode(.v6)])
    ])
