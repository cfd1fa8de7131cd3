// swift-tools-version: 6.1
import PackageDescription

// A member of a group that multicasts all the time and writes down what it sees: for runs in which members are killed, stopped
// and cut off (`Tests/System/test_group_faults.py`), and for measurements beside other systems (`Benchmarks/groups.py`). And a
// process of a program that is recorded while it is busy (`Benchmarks/snapshots.py`).

let settings: [SwiftSetting] = [.swiftLanguageMode(.v6)]

let package = Package(
    name: "groups",
    products: [
        .executable(name: "group-member", targets: ["GroupMember"]),
        .executable(name: "program-member", targets: ["ProgramMember"]),
    ],
    dependencies: [.package(name: "synod", path: "../..", traits: [])],
    targets: [
        .executableTarget(
            name: "GroupMember", dependencies: [.product(name: "Hosting", package: "synod")],
            swiftSettings: settings),
        .executableTarget(
            name: "ProgramMember", dependencies: [.product(name: "Hosting", package: "synod")],
            swiftSettings: settings),
    ]
)
