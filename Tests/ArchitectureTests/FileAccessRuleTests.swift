import Testing

@Suite("File access") struct FileAccessRuleTests {
    private struct Rule {
        let pattern: String
        let remedy: String
        /// The names of the files that do something else with these calls.
        let exceptions: [String]
    }

    /// The one implementation, and the storage engines, which have their own rules of durability.
    private static let owners: [String] = ["FileAccess", "WriteAheadLog", "LMDBStore"]

    private static let rules: [Rule] = [
        Rule(
            pattern: #"(?:^|[^.\w]|Glibc\.|shared\.)rename\(\w[^:]*,|\bmoveItem\(|atomically:|\.atomic\b"#,
            remedy: "replace a file with LocalFile.replace or FileReplacement",
            // These move directories, or rotate a journal.
            exceptions: [
                "ProgramSnapshot+Files.swift", "ServerMembership.swift", "ServerProcess+Restart.swift",
                "JournalFile.swift",
                // This writes the new file's own birth time into it.
                "DirectoryOrigin.swift",
            ]),
        Rule(
            pattern: #"(?:^|[^.\w]|Glibc\.)fsync\(|\bO_TRUNC\b"#,
            remedy: "use LocalFile.write, LocalFile.replace or LocalFile.synchronizeDirectory",
            // These need the file's descriptor, for a lock and for the inode's birth time.
            exceptions: ["NodeIDFile.swift", "DirectoryOrigin.swift"]),
        Rule(
            pattern: #"\bO_RDONLY\b|\bfopen\(|\b(?:Data|String)\(contentsOf"#,
            remedy: "read a file with LocalFile.read",
            exceptions: [
                // These stream or map files that can exceed the memory.
                "BackupFile.swift", "BoltFile.swift", "EtcdDirectory.swift", "EtcdSource+Snapshot.swift",
                // This scans a table in /proc line by line.
                "PeerReachability.swift",
                // These need the descriptor of a file or a directory.
                "DirectoryOrigin.swift", "StateDirectory.swift",
                // These give /dev/null to a child process.
                "LockVerb.swift", "ScriptProbe.swift",
                // These read /proc, in layers that cannot import FileAccess.
                "MemoryMeter.swift", "ProcessSample.swift",
            ]),
    ]

    private static func breaches(in file: SourceTree.File) throws -> [String] {
        guard !owners.contains(file.target) else { return [] }
        var breaches: [String] = []
        for rule: Rule in rules where !rule.exceptions.contains(file.name) {
            guard try file.hasCode(matching: rule.pattern) else { continue }
            let pattern: Regex<AnyRegexOutput> = try Regex(rule.pattern)
            for (index, line) in file.code.enumerated() where line.contains(pattern) {
                breaches.append("\(file.path):\(index + 1): \(rule.remedy)")
            }
        }
        return breaches
    }

    @Test("only FileAccess replaces, fsyncs and reads whole files")
    func oneImplementation() throws {
        let breaches: [String] = try SourceTree.package.sources.flatMap(Self.breaches)
        #expect(breaches.isEmpty, "\(breaches.joined(separator: "\n"))")
    }

    @Test("the rules catch a new copy, and no method that has the name of a system call")
    func rulesCatch() throws {
        let code: [String] = [
            "guard rename(draft, path) == 0 else { return }",
            "try SystemFiles.shared.rename(draft, to: path)",
            "fsync(file)", "let file = open(path, O_RDONLY)",
            "member.rename(host, to: name)", "func rename(_ path: String, to new: String)",
        ]
        let file = SourceTree.File(path: "Sources/Programs/synod/A.swift", lines: code, code: code)
        #expect(try Self.breaches(in: file).map { $0.split(separator: ":")[1] } == ["1", "2", "3", "4"])
    }
}
