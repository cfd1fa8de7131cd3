// swift-tools-version: 6.1
import PackageDescription

let package = Package(
    name: "ClientLoad",
    dependencies: [.package(name: "synod", path: "../..", traits: [])],
    targets: [
        .executableTarget(
            name: "ClientLoad", dependencies: [.product(name: "SynodClient", package: "synod")],
            swiftSettings: [.swiftLanguageMode(.v6)])
    ])
