// swift-tools-version: 6.1
import PackageDescription

let package = Package(
    name: "LockContenders",
    dependencies: [.package(name: "synod", path: "../../../../..", traits: [])],
    targets: [
        .executableTarget(
            name: "LockContenders", dependencies: [.product(name: "SynodClient", package: "synod")],
            swiftSettings: [.swiftLanguageMode(.v6)])
    ])
