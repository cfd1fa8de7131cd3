import CLinux
import Glibc
import Testing

@testable import WriteAheadLog

private let isBegunHere = (try? WriteContextTests().begin("probe")) != nil

@Suite(
    "Writes that are begun without waiting",
    .enabled(if: isBegunHere, "this file system cannot begin a write without a thread"))
struct WriteContextTests {
    /// What a write that is under way reads and rings.
    private final class Equipment {
        let block = UnsafeMutableRawBufferPointer.allocate(byteCount: 8192, alignment: 4096)
        let bell = linux_event_counter()

        init() { block.initializeMemory(as: UInt8.self, repeating: 7) }

        deinit {
            block.deallocate()
            close(bell)
        }
    }

    private let directory = TestDirectory()
    private let contexts = WriteContexts()
    private let equipment = Equipment()

    fileprivate func begin(_ name: String, bytes: Int = 4096) throws -> SystemFile? {
        let file = try SystemFile(directory.path(name), O_CREAT, contexts: contexts)
        let block = UnsafeRawBufferPointer(rebasing: equipment.block[..<bytes])
        try file.writeDurably(block, at: 0)
        return file.beginWriting(block, at: 0, ringing: equipment.bell) ? file : nil
    }

    @Test("one file after the other uses the same context")
    func handedOn() throws {
        for name in ["a", "b", "c"] {
            do {
                let file = try #require(try begin(name))
                #expect(contexts.idleCount == 0)
                #expect(try file.endWriting(waits: true) != .underWay)
            }
            #expect(contexts.idleCount == 1)
        }
    }

    @Test("a file that is closed during a write leaves no outcome to the next")
    func abandoned() throws {
        _ = try #require(try begin("a", bytes: 8192))
        #expect(contexts.idleCount == 0)
    }
}
