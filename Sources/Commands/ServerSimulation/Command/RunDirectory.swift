import FileAccess
import FoundationEssentials
import Glibc
import TextForms

/// The directory of one seed. It has a folder for each machine, and a link to the simulated libc.
struct RunDirectory {
    /// Guests preload this link, because `LD_PRELOAD` cannot name a path with a space or a colon.
    static let library: String = "libsimulated.so"

    let path: String

    init(_ settings: SweepSettings) throws(OptionError) {
        // The path has the same length in every run, because servers send it to each other.
        var template: [CChar] = Array("/dev/shm/synod-sim-XXXXXX".utf8CString)
        let isCreated: Bool = mkdtemp(&template) != nil
        path = String(decoding: template.dropLast().map { UInt8($0) }, as: UTF8.self)
        guard isCreated, symlink(settings.library, "\(path)/\(Self.library)") == 0 else {
            throw OptionError("cannot create a directory in /dev/shm")
        }
    }

    /// The dynamic linker only warns of a library that it cannot preload, and the server would then use real sockets.
    func canPreloadLibrary(into program: String) throws(OptionError) -> Bool {
        let id: pid_t = try Subprocess.start(
            [program, "--version"],
            environment: ["LD_PRELOAD=./\(Self.library)", "LD_TRACE_LOADED_OBJECTS=1"],
            in: path, log: "libraries")
        waitpid(id, nil, 0)
        let listing = String(decoding: (try? LocalFile.read("\(path)/libraries")) ?? [], as: UTF8.self)
        return listing.contains("./\(Self.library) (0x")
    }

    func remove() { try? FileManager.default.removeItem(atPath: path) }
}
