import CLinux
import Coordination
import FileAccess
import FoundationEssentials
import Glibc

/// A directory in which a server of the source keeps its log or its votes.
///
/// A fence swaps it atomically with a text file, so that no process can open or create a file under its name any more. Its
/// contents stay as they are, under the name with `.fenced`.
final class StateDirectory {
    private static let markPrefix: String = "synod migrate fence "

    /// For messages, and for an agent that restarts.
    let path: String
    private let name: String
    /// It stays valid after the server's container has gone.
    private let parent: Int32

    init(_ reachable: String) throws {
        name = String(reachable.split(separator: "/").last ?? "")
        parent = open(LocalFile.parent(of: reachable), O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard parent >= 0 else { throw FileFailure("open", LocalFile.parent(of: reachable)) }
        path =
            try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/fd/\(parent)") + "/" + name
    }

    deinit { close(parent) }

    /// A file beside the directory.
    func sibling(_ name: String) -> String { "/proc/self/fd/\(parent)/\(name)" }

    private var own: String { sibling(name) }
    /// Where the contents are while it is fenced.
    var fenced: String { own + ".fenced" }

    /// False if another agent has it.
    func lock() -> Bool { flock(parent, LOCK_EX | LOCK_NB) == 0 }

    /// Throws unless a fence would work, so that a cutover can refuse before it stops anything.
    func checkFenceable() throws {
        guard mark == nil else { return }
        var (outer, inner): (stat, stat) = (stat(), stat())
        guard fstat(parent, &outer) == 0, lstat(own, &inner) == 0 else { throw FileFailure("read", path) }
        guard inner.st_mode & S_IFMT == S_IFDIR, inner.st_dev == outer.st_dev else {
            throw MigrationFailure("\(path) is a symbolic link or a mount point, so it cannot be renamed")
        }
        let probes: [String] = [name + ".fenced", name + ".probe"]
        defer { for probe in probes { unlinkat(parent, probe, 0) } }
        for probe in probes {
            do { try LocalFile.write([], to: sibling(probe), mode: 0o644) } catch {
                throw FileFailure("create", LocalFile.parent(of: path) + "/" + probe, code: error.code)
            }
        }
        guard linux_exchange(parent, probes[0], probes[1]) == 0 else {
            throw FileFailure("atomically rename", path)
        }
    }

    /// Nil unless it is fenced. A file that cannot be understood belongs to no migration, so no agent lifts it.
    var mark: FenceAgent.Mark? {
        guard let bytes: [UInt8] = try? LocalFile.read(own, maxBytes: 1 << 16) else { return nil }
        let numbers: [UInt64] = String(decoding: bytes, as: UTF8.self).prefix { $0 != "\n" }
            .trimmingPrefix(Self.markPrefix).split(separator: " ").compactMap { UInt64($0) }
        return FenceAgent.Mark(migration: numbers.count == 2 ? numbers[0] : 0, attempt: numbers.last ?? 0)
    }

    func fence(_ wanted: FenceAgent.Mark) throws {
        let known: FenceAgent.Mark? = mark
        guard known != wanted else { return }
        let text: String = """
            \(Self.markPrefix)\(wanted.migration) \(wanted.attempt)
            This file keeps the server from starting, because a Synod cluster is taking over from it or has done so.
            If that cluster is gone for good, delete this file, and rename \(name).fenced to \(name).

            """
        let temporary: String = name + (known == nil ? ".fenced" : ".probe")
        try LocalFile.write(Array(text.utf8), to: sibling(temporary), mode: 0o644)
        let result: Int32 =
            known == nil ? linux_exchange(parent, name, temporary) : renameat(parent, temporary, parent, name)
        guard result == 0 else { throw FileFailure("rename", path) }
        try LocalFile.synchronizeDirectory(sibling("."))
    }

    func lift() throws {
        guard mark != nil else { return }
        guard linux_exchange(parent, name, name + ".fenced") == 0, unlinkat(parent, name + ".fenced", 0) == 0
        else { throw FileFailure("rename", path) }
        try LocalFile.synchronizeDirectory(sibling("."))
    }

    /// What a process that began before the fence can still write to.
    var fencedFiles: Set<FileIdentity> {
        func files(in folder: String, depth: Int) -> [String] {
            depth == 0
                ? []
                : namesInDirectory(folder).flatMap {
                    ["\(folder)/\($0)"] + files(in: "\(folder)/\($0)", depth: depth - 1)
                }
        }
        return Set(files(in: fenced, depth: 2).compactMap(FileIdentity.init(path:)))
    }
}
