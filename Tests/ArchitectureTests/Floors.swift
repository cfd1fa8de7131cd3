/// The floors as the manifest has them. The manifest is the one table; this reads it as text.
struct Floors {
    enum Part: Int, CaseIterable { case core, lab, server }

    struct Floor {
        let level: Int
        let name: String
        let uses: [String]
        /// Modules of other packages.
        let external: [String]
        /// The folder of `Sources` that it is in; nil for tests.
        let folder: String?
        /// How much of the house must be built for it: see the manifest.
        let part: Part

        /// Tests, and what only tests use.
        var isTest: Bool { folder == nil }
        /// Without I/O of its own, and the same in every host.
        var isCore: Bool { level <= 2 || ["Member", "Lifecycle", "LayeredStore"].contains(name) }
    }

    let all: [Floor]
    /// Targets that stand for C libraries.
    let systemLibraries: [String]

    static let package = Floors(manifest: SourceTree.package.text("Package.swift"))

    init(manifest: String) {
        let external = manifest.matches(of: /\("(\w+)", "swift-[\w-]+", (?:true|false)\)/).map {
            String($0.1)
        }
        all = manifest.matches(of: /\bModule\(\s*"(\w+)"([^()]*)\)/).map { match in
            let rest = match.2
            let uses = (rest.firstMatch(of: /uses: "+([^"]*)"/)?.1 ?? "").split(
                whereSeparator: \.isWhitespace
            )
            .map(String.init)
            return Floor(
                level: rest.firstMatch(of: /layer: (\d+)/).flatMap { Int($0.1) } ?? 10, name: String(match.1),
                uses: uses.filter { !external.contains($0) }, external: uses.filter(external.contains),
                folder: rest.firstMatch(of: /in: \.(\w+)/).map {
                    $0.1.prefix(1).uppercased() + $0.1.dropFirst()
                },
                part: Part.allCases.first { rest.contains("part: .\($0)") } ?? .server)
        }
        systemLibraries = manifest.matches(of: /(?:systemLibrary|cTarget)\((?:name: )?"(\w+)"/).map {
            String($0.1)
        }
    }

    subscript(name: String) -> Floor? { all.first { $0.name == name } }

    /// The tools that stand beside the house: generic over what they run, and used by compositions only.
    static let tools = ["Simulation", "ModelChecking", "Linearizability"]
}
