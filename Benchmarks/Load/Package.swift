// swift-tools-version: 6.1
import PackageDescription

// The load of `make bench` that h2load cannot give, since that sends the same bytes with every request: puts and
// ranges of many keys. See docs/reference/benchmarks.md.

let settings: [SwiftSetting] = [.swiftLanguageMode(.v6)]

let package = Package(
    name: "load",
    products: [.executable(name: "load", targets: ["Load"])],
    targets: [.executableTarget(name: "Load", swiftSettings: settings)]
)
