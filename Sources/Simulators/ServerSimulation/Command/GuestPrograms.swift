import CSimulatedLibc
import FileAccess
import Glibc
import TextForms

/// The programs that guests run, copied into the memory of the sweep.
///
/// A process reads the paths of its own program and libraries. Their lengths change the addresses on its heap, and so the order
/// of hash tables. The copies have the same names wherever the originals are, so a seed also replays in another folder.
struct GuestPrograms {
    static let server: String = "synod"
    static let simulator: String = "synod-sim"
    static let library: String = "libsimulated.so"

    /// For each name, a path that other processes can open.
    private(set) var paths: [String: String] = [:]

    init(_ settings: SweepSettings) throws(OptionError) {
        try add(Self.server, from: settings.server)
        try add(Self.simulator, from: SweepSettings.program)
        try add(Self.library, from: settings.library)
    }

    private mutating func add(_ name: String, from path: String) throws(OptionError) {
        var status = stat()
        guard stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG else {
            throw OptionError("there is no file \(path); make simulator builds \(name)")
        }
        let copy: Int32 = sim_create_memory_file(name)
        guard copy >= 0 else { throw OptionError("cannot copy \(path): \(String(cString: strerror(errno)))") }
        do {
            try LocalFile.write(LocalFile.read(path), to: copy, named: "the copy of \(path)")
        } catch {
            throw OptionError("\(error)")
        }
        paths[name] = "/proc/\(getpid())/fd/\(copy)"
    }
}
