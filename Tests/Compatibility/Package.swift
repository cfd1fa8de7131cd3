// swift-tools-version: 6.1
import PackageDescription

// Programs as they were when a release came out, each in the folder of the first that had it so. They are not changed:
// where one does not build any more, the libraries have lost something.

func program(_ release: String, _ name: String, _ products: String...) -> Target {
    .executableTarget(
        name: "\(name)-\(release)", dependencies: products.map { .product(name: $0, package: "synod") },
        path: "\(release)/\(name)", swiftSettings: [.swiftLanguageMode(.v6)])
}

let package = Package(
    name: "compatibility",
    dependencies: [.package(name: "synod", path: "../..", traits: [])],
    targets: [
        program("0.1.0", "CausalChat", "Automata", "Multicast"),
        program("0.1.0", "TokenRing", "Automata", "GlobalSnapshot"),
        program("0.2.0", "Auction", "Hosting"),
        program("0.2.0", "Bank", "Hosting"),
        program("0.2.0", "Chat", "Hosting"),
        program("0.2.0", "MutualExclusion", "Automata", "ModelChecking", "Simulation", "Hosting"),
        program("0.3.0", "FlawedLock", "Exploration", "ModelChecking"),
        program("0.3.0", "Leader", "SynodClient"),
        program("0.3.0", "ReplicatedMap", "Hosting"),
        program("0.3.0", "RingElection", "Automata", "Exploration", "ModelChecking"),
    ])
