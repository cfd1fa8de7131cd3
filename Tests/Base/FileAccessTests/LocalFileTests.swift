import FileAccess
import Glibc
import Testing

@Suite("Local files") struct LocalFileTests {
    private let directory: ScratchDirectory

    init() throws { directory = try ScratchDirectory() }

    private func replace(_ name: String, _ text: String, suffix: String? = nil) throws(FileFailure) {
        try LocalFile.replace(directory[name], with: Array(text.utf8), mode: 0o600, temporarySuffix: suffix)
    }

    private func errorCode(of body: () throws -> Void) -> Int32? {
        do { try body() } catch { return (error as? FileFailure)?.code }
        return nil
    }

    @Test("a file keeps its old contents until the commit, and nothing else remains")
    func atomicReplacement() throws {
        try replace("file", "old")
        for commits: Bool in [false, true] {
            do {
                let file = try FileReplacement(directory["file"], mode: 0o600)
                try file.write(Array("new".utf8))
                #expect(try directory.text("file") == "old")
                if commits { try file.commit() }
            }
            #expect(try directory.text("file") == (commits ? "new" : "old"))
            #expect(try directory.names() == ["file"])
        }
        #expect(directory.mode("file") == S_IFREG | 0o600)
    }

    @Test("two writers of one path do not share a temporary file")
    func concurrentWriters() throws {
        let first = try FileReplacement(directory["file"], mode: 0o600)
        try first.write(Array("first".utf8))
        try replace("file", "second")
        try first.commit()
        #expect(try directory.text("file") == "first")
    }

    @Test("a temporary file that a crash has left is removed, and not followed if it is a symlink")
    func leftover() throws {
        try replace("other", "untouched")
        symlink("other", directory["file.new"])
        try replace("file", "new", suffix: ".new")
        #expect(try directory.names() == ["file", "other"])
        #expect(try directory.text("other") == "untouched")
    }

    @Test("symlinks stay, and their target is created or replaced")
    func symlinks() throws {
        mkdir(directory["sub"], 0o700)
        symlink(directory["sub/second"], directory["first"])
        symlink("../target", directory["sub/second"])
        for text: String in ["created", "replaced"] {
            try replace("first", text)
            #expect(try directory.text("target") == text)
        }
        #expect(["first", "sub/second"].allSatisfy { directory.mode($0) & S_IFMT == S_IFLNK })
        symlink("loop", directory["loop"])
        #expect(errorCode { try replace("loop", "") } == ELOOP)
        #expect(errorCode { try replace("sub", "") } == EISDIR)
        #expect(errorCode { try replace("missing/file", "") } == ENOENT)
    }

    @Test("a named pipe receives the bytes and stays a pipe")
    func namedPipe() throws {
        mkfifo(directory["pipe"], 0o600)
        let reader: Int32 = open(directory["pipe"], O_RDONLY | O_NONBLOCK | O_CLOEXEC)
        defer { close(reader) }
        try replace("pipe", "through")
        #expect(try LocalFile.read(from: reader, named: "pipe") == Array("through".utf8))
        #expect(directory.mode("pipe") & S_IFMT == S_IFIFO)
    }

    @Test("a path that names a descriptor writes at that descriptor's position")
    func descriptor() throws {
        try replace("file", "a")
        let file: Int32 = open(directory["file"], O_WRONLY | O_APPEND | O_CLOEXEC)
        defer { close(file) }
        symlink("/dev/fd/\(file)", directory["link"])
        try replace("link", "b")
        try LocalFile.write(Array("c".utf8), to: "/proc/self/fd/\(file)", mode: 0o600)
        #expect(try directory.text("file") == "abc")
    }

    @Test("the old permissions are kept on request")
    func keptMode() throws {
        try replace("file", "old")
        chmod(directory["file"], 0o664)
        let file = try FileReplacement(directory["file"], mode: 0o600)
        try file.keepMode()
        try file.commit()
        #expect(directory.mode("file") == S_IFREG | 0o664)
    }

    @Test("a write in place truncates, unless the file must be new")
    func inPlace() throws {
        let path: String = directory["file"]
        try LocalFile.write([1, 2, 3], to: path, mode: 0o600, mustBeNew: true)
        #expect(errorCode { try LocalFile.write([4], to: path, mode: 0o600, mustBeNew: true) } == EEXIST)
        try LocalFile.write([5], to: path, mode: 0o600)
        #expect(try LocalFile.read(path) == [5])
    }

    @Test("a read returns everything from its offset, or fails")
    func reading() throws {
        let bytes: [UInt8] = (0..<70_000).map { UInt8(truncatingIfNeeded: $0 % 251) }
        let path: String = directory["file"]
        try LocalFile.write(bytes, to: path, mode: 0o600)
        #expect(try LocalFile.read(path, maxBytes: bytes.count) == bytes)
        #expect(try LocalFile.read(path, offset: 69_990) == bytes.suffix(10))
        #expect(errorCode { _ = try LocalFile.read(path, maxBytes: bytes.count - 1) } == EFBIG)
        #expect(errorCode { _ = try LocalFile.read(directory.path) } == EISDIR)
        #expect(errorCode { _ = try LocalFile.read(directory["missing"]) } == ENOENT)
    }

    @Test("every path has a parent directory")
    func parents() {
        #expect(["a", "/a", "a/b", "/a/b/c"].map(LocalFile.parent) == [".", "/", "a", "/a/b"])
    }
}
