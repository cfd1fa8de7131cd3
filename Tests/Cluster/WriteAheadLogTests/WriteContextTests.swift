import CLinux
import Glibc
import Testing

@testable import WriteAheadLog

/// Files with contexts of their own, and what a write that is under way reads and rings.
private final class Files {
    let contexts = WriteContexts()
    private let directory = TestDirectory()
    private let block = UnsafeMutableRawBufferPointer.allocate(byteCount: 4096, alignment: 4096)
    private let bell = linux_event_counter()

    init() { block.initializeMemory(as: UInt8.self, repeating: 7) }

    deinit {
        block.deallocate()
        close(bell)
    }

    func beginWriting(_ name: String) throws -> SystemFile? {
        let file = try SystemFile(directory.path(name), O_CREAT, contexts: contexts)
        try file.writeDurably(UnsafeRawBufferPointer(block), at: 0)
        return file.beginWriting(UnsafeRawBufferPointer(block), at: 0, ringing: bell) ? file : nil
    }

    static var canBeginWriting: Bool { withExtendedLifetime(Files()) { (try? $0.beginWriting("a")) != nil } }
}

@Suite(
    "Writes that are begun without waiting",
    .enabled(if: Files.canBeginWriting, "this file system cannot begin a write without a thread"))
struct WriteContextTests {
    private let files = Files()

    @Test("one file after the other uses the same context")
    func handedOn() throws {
        for name in ["a", "b", "c"] {
            do {
                let file = try #require(try files.beginWriting(name))
                #expect(files.contexts.idleCount == 0)
                #expect(try file.endWriting(waits: true) != .underWay)
            }
            #expect(files.contexts.idleCount == 1)
        }
    }

    @Test("a file that is closed during a write leaves no outcome to the next")
    func abandoned() throws {
        #expect(try files.beginWriting("a") != nil)
        #expect(files.contexts.idleCount == 0)
    }
}
