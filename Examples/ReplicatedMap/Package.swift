// swift-tools-version: 6.1
import PackageDescription

let package = Package(
    name: "ReplicatedMap",
    dependencies: [.package(name: "synod", path: "../..", traits: [])],
    targets: [
        .executableTarget(
            name: "ReplicatedMap", dependencies: [.product(name: "Hosting", package: "synod")],
            swiftSettings: [.swiftLanguageMode(.v6)])
    ])
