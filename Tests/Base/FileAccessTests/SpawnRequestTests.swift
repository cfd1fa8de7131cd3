import FileAccess
import Glibc
import Testing

@Suite("Starting a process") struct SpawnRequestTests {
    private let directory: ScratchDirectory

    init() throws { directory = try ScratchDirectory() }

    /// Runs a shell script in the directory, and returns what it prints.
    private func output(of script: String, _ configure: (inout SpawnRequest) -> Void = { _ in }) throws
        -> String
    {
        var request = SpawnRequest(["sh", "-c", script])
        request.fileActions = [
            .changeDirectory(directory["."]), .open("output", flags: O_WRONLY | O_CREAT | O_TRUNC, as: 1),
        ]
        configure(&request)
        let id = try request.start()
        while waitpid(id, nil, 0) < 0, errno == EINTR {}
        return String(decoding: try LocalFile.read(directory["output"]), as: UTF8.self)
    }

    @Test("a child inherits the environment unless the request replaces it")
    func environment() throws {
        let path = String(cString: try #require(getenv("PATH")))
        #expect(try output(of: #"printf %s "$PATH""#) == path)
        #expect(try output(of: #"printf %s "$A,$HOME""#) { $0.environment = ["A=1"] } == "1,")
    }

    @Test("only the descriptors above the given one are closed")
    func descriptors() throws {
        let open = try output(of: "for n in 7 8; do [ -e /proc/self/fd/$n ] && echo $n; done") {
            $0.fileActions += [.duplicate(1, as: 7), .duplicate(1, as: 8), .closeAll(above: 7)]
        }
        #expect(open == "7\n")
    }

    @Test("a child leads a process group only on request", arguments: [false, true])
    func group(leads: Bool) throws {
        let script = "read id _ _ _ group _ < /proc/self/stat; [ $id = $group ] && echo true || echo false"
        #expect(try output(of: script) { $0.leadsGroup = leads } == "\(leads)\n")
    }

    @Test("an executable is not looked up in PATH")
    func missingProgram() {
        var request = SpawnRequest(["sh"], executable: "sh")
        request.fileActions = [.changeDirectory(directory["."])]
        let failure = #expect(throws: SpawnRequest.Failure.self) { try request.start() }
        #expect(failure?.code == ENOENT)
    }
}
