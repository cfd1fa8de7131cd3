import FileAccess
import Glibc
import Lifecycle
import WriteAheadLog

/// Reads and writes the small files that make up a `DirectoryState`.
///
///     left-the-cluster           one sentence
///     removed-from-the-cluster   one sentence, only for start scripts such as that of the Helm chart
///     duplicate-member           one sentence
///     second-cluster             the formation, the kind of replacement (not in 0.5) and the evidence, each on a line
///     recovery-order             "force", "set-aside FOLDER URL..." or "join URL..."
///     new-cluster-was-forced     one line
enum LifecycleFiles {
    static let left: String = "left-the-cluster"
    static let duplicate: String = "duplicate-member"
    static let replaced: String = "second-cluster"
    static let forced: String = "new-cluster-was-forced"
    private static let removed: String = "removed-from-the-cluster"
    private static let order: String = "recovery-order"

    /// It creates nothing and takes no lock.
    static func state(of path: String) throws -> DirectoryState {
        func exists(_ name: String) -> Bool { access("\(path)/\(name)", F_OK) == 0 }
        func text(_ name: String) throws -> String? {
            exists(name) ? String(decoding: try LocalFile.read("\(path)/\(name)"), as: UTF8.self) : nil
        }
        var state = DirectoryState()
        state.isClaimed = DataDirectory.isClaimed(path)
        // `DataDirectory.open` corrects or reports a damaged file.
        if let identity: String = try? text(DataDirectory.identityName),
            let owner = try? DataDirectory.Identity(decoding: Array(identity.utf8), path: path)
        {
            state.formation = owner.formation?.nonce ?? (owner.isOfFirstFormat ? 0 : nil)
        }
        (state.hasLeft, state.isDuplicate, state.wasForced) = (
            exists(left), exists(duplicate), exists(forced)
        )
        state.replacement = try text(replaced).map(mark(in:))
        state.order = try text(order).map { try order(in: $0, path: path) }
        return state
    }

    /// Records a reason that outlasts the process. A supervisor would otherwise restart the server until the other side
    /// happens to be down, and the server would then serve.
    static func record(_ reason: ExitReason, in directory: DataDirectory) throws {
        let file: (name: String, text: String)
        switch reason {
        case .left: file = (left, "This member has left its cluster.")
        case .removed: file = (removed, "This member was removed from its cluster.")
        case .duplicate(let evidence): file = (duplicate, "Another process runs as this member: \(evidence).")
        case .replaced(let replacement):
            let formation: String = hex(directory.identity?.formation?.nonce ?? 0)
            file = (replaced, "\(formation)\n\(replacement.kind.rawValue)\n\(replacement.evidence)")
        case .newDiskID, .recovery, .steppingAside, .failure: return
        }
        try directory.replace(file.name, with: Array((file.text + "\n").utf8))
    }

    /// The directory has a new owner or a new formation, to which the marks do not apply.
    static func removeMarks(from directory: DataDirectory) throws {
        for name: String in [duplicate, replaced] { try directory.remove(name) }
    }

    static func recordForcing(_ text: String, in directory: DataDirectory) throws {
        try directory.replace(forced, with: Array((text + "\n").utf8))
    }

    // MARK: Recovery orders

    static func write(_ new: RecoveryOrder, in path: String) throws {
        let words: [String] =
            switch new {
            case .force: ["force"]
            case .setAside(let folder, let urls): ["set-aside", folder] + urls
            case .join(let urls): ["join"] + urls
            }
        // The mark of an earlier recovery would make this one look finished.
        if new == .force { unlink("\(path)/\(forced)") }
        try LocalFile.replace(
            "\(path)/\(order)", with: Array((words.joined(separator: " ") + "\n").utf8), mode: 0o600)
    }

    /// The member runs, so any order has been carried out.
    ///
    /// - Parameter isForced: whether `--force-new-cluster` is set. Without it, the flag takes effect again when it is set.
    static func finishStart(in directory: DataDirectory, isForced: Bool) throws {
        if try directory.read(order) != nil {
            try directory.remove(order)
            // An order that outlived the mark would force a second time.
            try LocalFile.synchronizeDirectory(directory.path)
        }
        if !isForced { try directory.remove(forced) }
    }

    private static func order(in text: String, path: String) throws -> RecoveryOrder {
        let words: [String] = text.split(whereSeparator: \.isWhitespace).map(String.init)
        if words == ["force"] { return .force }
        if words.count > 1, words[0] == "join" { return .join(Array(words[1...])) }
        if words.count > 2, words[0] == "set-aside" {
            return .setAside(folder: words[1], joining: Array(words[2...]))
        }
        throw ServerError(
            .damaged, "\(path)/\(order) is damaged; delete it, and run synod admin recover again")
    }

    private static func mark(in text: String) -> ReplacementMark {
        let lines: [String] = text.split(separator: "\n").map(String.init)
        let kind: Replacement.Kind? = lines.count > 2 ? Replacement.Kind(rawValue: lines[1]) : nil
        return ReplacementMark(
            formation: lines.first.flatMap { UInt64($0, radix: 16) },
            Replacement(kind ?? .accident, evidence: lines.last ?? ""))
    }
}
