import FileAccess
import FoundationEssentials
import Glibc
import TextForms

/// The directory of one seed. It has a folder for each machine, and links to the guests' programs.
struct RunDirectory {
    // The links, as seen from a machine's folder.
    static let server: String = "../\(GuestPrograms.server)"
    static let simulator: String = "../\(GuestPrograms.simulator)"
    static let library: String = "../\(GuestPrograms.library)"
    static let peerSecret: String = "peer-secret"

    let path: String

    init(_ programs: GuestPrograms) throws(OptionError) {
        // The path has the same length in every run, because servers send it to each other.
        var template: [CChar] = Array("/dev/shm/synod-sim-XXXXXX".utf8CString)
        let isCreated: Bool = mkdtemp(&template) != nil
        path = String(decoding: template.dropLast().map { UInt8($0) }, as: UTF8.self)
        guard isCreated, programs.paths.allSatisfy({ symlink($1, "\(path)/\($0)") == 0 }),
            (try? LocalFile.replace(
                "\(path)/\(Self.peerSecret)", with: Array("the simulated peer secret".utf8), mode: 0o600))
                != nil
        else {
            throw OptionError("cannot create a directory in /dev/shm")
        }
    }

    /// The dynamic linker only warns of a library that it cannot preload, and the server would then use real sockets.
    func canPreloadLibrary() throws(OptionError) -> Bool {
        let id: pid_t = try Subprocess.start(
            ["./\(GuestPrograms.server)", "--version"],
            environment: ["LD_PRELOAD=./\(GuestPrograms.library)", "LD_TRACE_LOADED_OBJECTS=1"],
            in: path, log: "libraries")
        waitpid(id, nil, 0)
        let listing = String(decoding: (try? LocalFile.read("\(path)/libraries")) ?? [], as: UTF8.self)
        return listing.contains("./\(GuestPrograms.library) (0x")
    }

    func remove() { try? FileManager.default.removeItem(atPath: path) }
}
