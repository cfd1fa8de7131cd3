import FileAccess
import FoundationEssentials
import Glibc

/// A file or socket, whatever its path is in another mount namespace.
struct FileIdentity: Hashable {
    /// 0 for a socket.
    private let device: dev_t
    private let inode: ino_t

    init(socket inode: ino_t) { (device, self.inode) = (0, inode) }

    init?(path: String) {
        var status = stat()
        guard stat(path, &status) == 0 else { return nil }
        (device, inode) = (status.st_mode & S_IFMT == S_IFSOCK ? 0 : status.st_dev, status.st_ino)
    }
}

/// Another process of this machine, as far as /proc shows it to this user.
struct LocalProcess {
    let id: pid_t

    static func all() -> [LocalProcess] {
        namesInDirectory("/proc").compactMap { pid_t($0).map(LocalProcess.init) }
    }

    private func text(_ name: String) -> String {
        String(decoding: (try? LocalFile.read("/proc/\(id)/\(name)")) ?? [], as: UTF8.self)
    }

    var program: String { text("comm").filter { $0 != "\n" } }
    var arguments: [String] { text("cmdline").split(separator: "\0").map(String.init) }

    /// The first thread of a process that is exiting may have no descriptors while the others still have theirs.
    private var descriptors: [String] {
        for task in namesInDirectory("/proc/\(id)/task") {
            let folder: String = "/proc/\(id)/task/\(task)/fd"
            if case let names = namesInDirectory(folder), !names.isEmpty {
                return names.map { "\(folder)/\($0)" }
            }
        }
        return []
    }

    var openFiles: Set<FileIdentity> { Set(descriptors.compactMap(FileIdentity.init(path:))) }

    /// As the process itself would name them.
    var openPaths: [String] {
        descriptors.compactMap { try? FileManager.default.destinationOfSymbolicLink(atPath: $0) }
    }

    /// Reaches a file that the process would name so, also if it runs in a container.
    func resolve(_ path: String) -> String { "/proc/\(id)/" + (path.hasPrefix("/") ? "root" : "cwd/") + path }
}

func namesInDirectory(_ path: String) -> [String] {
    (try? FileManager.default.contentsOfDirectory(atPath: path)) ?? []
}
