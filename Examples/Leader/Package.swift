// swift-tools-version: 6.1
import PackageDescription

let package = Package(
    name: "Leader",
    dependencies: [.package(name: "synod", path: "../..", traits: [])],
    targets: [
        .executableTarget(
            name: "Leader", dependencies: [.product(name: "SynodClient", package: "synod")],
            swiftSettings: [.swiftLanguageMode(.v6)])
    ])
