// swift-tools-version: 6.1
import PackageDescription

let strict: [SwiftSetting] =
    Context.environment["SYNOD_STRICT"] != nil ? [.unsafeFlags(["-warnings-as-errors"])] : []

let package = Package(
    name: "ClientLoad",
    dependencies: [.package(name: "synod", path: "../..", traits: [])],
    targets: [
        .executableTarget(
            name: "ClientLoad", dependencies: [.product(name: "SynodClient", package: "synod")],
            swiftSettings: [.swiftLanguageMode(.v6)] + strict)
    ])
