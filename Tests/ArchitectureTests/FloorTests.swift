import Foundation
import Testing

@Suite("Floors") struct FloorTests {
    private let tree = SourceTree.package
    private let floors = Floors.package

    @Test("the manifest is read as the table that it is")
    func manifestIsRead() {
        #expect(floors["Automata"]?.level == 0)
        #expect(floors["Replica"]?.uses.contains("Paxos") == true)
        #expect(floors["Runtime"]?.external.contains("NIOCore") == true)
        #expect(floors["Paxos"]?.part == .core && floors["Runtime"]?.part == .server)
        #expect(floors.all.count >= 25)
    }

    @Test("every arrow points down, and there are no circles")
    func arrowsPointDown() {
        for floor in floors.all {
            for used in floor.uses.compactMap({ floors[$0] }) {
                let withinVocabulary = floor.level == 0 && used.level == 0
                #expect(
                    used.level < floor.level || withinVocabulary || floor.isTest,
                    "\(floor.name) (L\(floor.level)) uses \(used.name) (L\(used.level)), which is not below")
                #expect(
                    !(withinVocabulary && used.uses.contains(floor.name)), "\(floor.name) and \(used.name)")
            }
        }
    }

    /// The other folders that a folder may use: whole, or as `Folder/Module` for one of their modules.
    private static let folderUses = [
        "Base": [],
        "Protocols": ["Base"],
        "Network": ["Base", "Protocols/Gossip"],
        "Cluster": ["Base", "Protocols/Paxos", "Protocols/ChubbyProtocol", "Network/PeerLinks"],
        "Frontends": ["Base", "Protocols/ChubbyProtocol", "Network", "Cluster/Coordination"],
        "Groups": ["Base", "Protocols", "Network"],
        "Clients": [
            "Base", "Protocols/ChubbyProtocol", "Protocols/ClientSessions", "Cluster/Coordination",
            "Cluster/Member",
        ],
        "CommandLine": ["Base", "Protocols/ChubbyProtocol", "Network", "Cluster", "Frontends", "Clients"],
        "Server": [
            "Base", "Protocols/ChubbyProtocol", "Network", "Cluster", "Frontends", "Clients", "CommandLine",
        ],
        "Simulators": [
            "Base", "Protocols", "Network/PeerLinks", "Cluster", "Clients/SynodClient", "Lab/Linearizability",
        ],
        "Lab": ["Base", "Protocols", "Cluster", "Simulators"],
        "Programs": ["Base", "Network", "CommandLine", "Server", "Groups", "Lab", "Simulators"],
    ]

    @Test("a module uses only the folders that its own folder may use")
    func foldersUseFolders() throws {
        for floor in floors.all {
            guard let folder = floor.folder else { continue }
            let allowed = try #require(Self.folderUses[folder]) + [folder]
            for used in floor.uses.compactMap({ floors[$0] }) {
                let other = used.folder ?? "Tests"
                #expect(
                    allowed.contains(other) || allowed.contains("\(other)/\(used.name)"),
                    "\(floor.name) may not use \(other)/\(used.name)")
            }
        }
    }

    @Test("every folder of sources is a floor of the table, and every floor has a folder")
    func foldersAreFloors() throws {
        func names(in folder: String) throws -> [String] {
            try FileManager.default.contentsOfDirectory(atPath: tree.root.appending(path: folder).path)
                .filter { !$0.hasPrefix(".") }.sorted()
        }
        for folder in try names(in: "Sources") {
            let expected =
                folder == "System"
                ? floors.systemLibraries.sorted()
                : floors.all.filter { $0.folder == folder }.map(\.name).sorted()
            #expect(try names(in: "Sources/\(folder)") == expected, "Sources/\(folder) beside Package.swift")
        }
        // What tests the built program or the libraries from outside stands on no floor.
        let fromOutside = ["Conformance", "Mutations", "System"]
        let groups = Set(floors.all.compactMap(\.folder))
        let tests = try names(in: "Tests").filter { !fromOutside.contains($0) }
            .flatMap { groups.contains($0) ? try names(in: "Tests/\($0)") : [$0] }
        #expect(tests.sorted() == floors.all.filter(\.isTest).map(\.name).sorted())
    }

    /// Modules of the toolchain, and the lowest floor that may import them.
    private static let toolchain: [(module: String, lowest: Int)] = [
        ("Glibc", 3), ("Synchronization", 3), ("Dispatch", 4), ("Foundation", 5), ("FoundationEssentials", 5),
        ("Testing", 7), ("RegexBuilder", 7),
    ]

    /// Folders of a core that hold a host for embedders and tests: several threads may come to it, so that it
    /// needs a lock, which the core itself must not.
    private static let locked = ["Sources/Cluster/Coordination/InMemory/"]

    /// The client is also built by `Packaging/Client/Package.swift`, for other platforms and with these packages.
    private static let ofClientPackage = [
        "Darwin", "Musl", "Logging", "CoreMetrics", "Tracing", "ServiceLifecycle", "Configuration",
        "InMemoryLogging",
        "MetricsTestKit", "InMemoryTracing", "ConfigurationTesting",
    ]

    /// Tools that host many values at once and need threads for it, which the values themselves must not.
    private static let threaded = ["ModelChecking"]

    @Test(
        "every import is of a floor that the table allows, or of the toolchain's modules from their floor up")
    func importsFollowTheTable() {
        var broken: [String] = []
        for file in tree.sources + tree.tests {
            // The generator of messages decides what they import.
            guard let floor = floors[file.target], !floor.name.hasSuffix("Protobuf") else { continue }
            for (number, line) in file.code.enumerated() {
                guard line.contains("import "), let match = line.firstMatch(of: Self.importLine) else {
                    continue
                }
                let module = String(match.1)
                let isAllowed =
                    module == floor.name.replacing("Tests", with: "") || floor.uses.contains(module)
                    || floor.external.contains(module)
                    || Self.toolchain.contains { $0.module == module && floor.level >= $0.lowest }
                    || module == "Synchronization" && Self.locked.contains { file.path.hasPrefix($0) }
                    || ["Glibc", "Synchronization"].contains(module) && Self.threaded.contains(floor.name)
                    || Self.ofClientPackage.contains(module) && file.path.contains("/Clients/")
                if !isAllowed {
                    broken.append(
                        "\(file.path):\(number + 1): \(floor.name) (L\(floor.level)) may not import \(module)"
                    )
                }
            }
        }
        #expect(broken.isEmpty, "\(broken.joined(separator: "\n"))")
    }

    private static var importLine: Regex<(Substring, Substring)> {
        /^\s*(?:@\w+(?:\(\w+\))?\s+)*(?:\w+\s+)?import\s+(?:(?:struct|class|enum|protocol|func|var|let)\s+)?(\w+)/
    }

    /// Arrows that the levels alone would allow and that must not be.
    @Test(
        "the two legs never touch, dialects know neither the replica nor each other, and nothing that is shipped as a library leans on a tool"
    )
    func legsNeverTouch() {
        let dialects = floors.all.map(\.name).filter { $0.hasSuffix("Dialect") }
        var never: [(String, [String])] = [
            ("Replica", ["Coordination"]), ("Coordination", ["Paxos", "Replica"]),
            ("WriteAheadLog", ["Replica", "Paxos", "Member"]), ("LMDBStore", ["Replica", "Paxos", "Member"]),
            ("Member", ["WriteAheadLog", "LayeredStore", "PeerLinks"]),
            ("Runtime", dialects), ("GRPC", ["Coordination", "Replica", "Runtime"]),
            ("SynodClient", ["Coordination", "Member"]),
            // Every command waits for this module, so it must not wait for a frontend.
            ("CommandSupport", dialects),
        ]
        // A library must not replace libc's `read` in the programs that use it.
        never += floors.all.filter { $0.folder != "Programs" && !$0.isTest }.map { ($0.name, ["CSockets"]) }
        for part in ["ConsulWire", "ConsulNode", "ConsulGossip"] {
            never.append((part, ["Replica", "Paxos", "Member", "WriteAheadLog"]))
            never += [("Runtime", [part]), ("CommandSupport", [part])]
        }
        for dialect in dialects {
            let others = dialects.filter { $0 != dialect }
            never.append((dialect, ["Replica", "Paxos", "Member", "WriteAheadLog", "Runtime"] + others))
        }
        for floor in floors.all where floor.level <= 5 && !Floors.tools.contains(floor.name) {
            never.append((floor.name, Floors.tools))
        }
        let vocabulary = ["Automata", "LogicalTime", "TextForms"]
        for tool in Floors.tools {
            never.append((tool, floors.all.map(\.name).filter { !vocabulary.contains($0) }))
        }
        for (name, forbidden) in never {
            for used in floors[name]?.uses ?? [] {
                #expect(!forbidden.contains(used), "\(name) may not know \(used)")
            }
        }
    }

    @Test("what is built without a network stack uses nothing that needs one")
    func coresStandAlone() {
        for floor in floors.all where floor.part != .server {
            #expect(floor.external.isEmpty, "\(floor.name) is \(floor.part) and uses \(floor.external)")
            // What Glibc's module leaves out is there wherever Glibc is. The concept pages are plain data.
            for used in floor.uses where used != "CLinux" && used != "CConceptPages" {
                let part = floors[used]?.part ?? .server
                #expect(part.rawValue <= floor.part.rawValue, "\(floor.name) uses \(used)")
            }
        }
    }
}
