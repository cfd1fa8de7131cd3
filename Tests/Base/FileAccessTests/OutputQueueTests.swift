import Dispatch
import Glibc
import Synchronization
import Testing

@testable import FileAccess

@Suite("Output queues") struct OutputQueueTests {
    private let directory: ScratchDirectory
    private var soon: ContinuousClock.Instant { .now + .seconds(60) }

    init() throws { directory = try ScratchDirectory() }

    private func line(_ text: String) -> [UInt8] { Array((text + "\n").utf8) }

    @Test("a blocked output drops and counts what exceeds the queue, keeps an urgent line, and reports once")
    func blocked() throws {
        let queue: OutputQueue = try .open(directory["log"], mode: 0o600)
        let reports = Mutex<[Int]>([])
        queue.whenResumed { (count: Int) in reports.withLock { $0.append(count) } }
        // The queue's thread blocks on this pipe as it would on its output.
        var ends: [Int32] = [0, 0]
        try #require(pipe(&ends) == 0)
        defer { for end: Int32 in ends { close(end) } }
        queue.add(bytes: 1024) { [gate = ends[0]] in
            var byte: UInt8 = 0
            _ = read(gate, &byte, 1)
            return []
        }
        let padding = String(repeating: ".", count: 1019)
        let fitting: Int = OutputQueue.capacityBytes / 1024 - 1
        let lines: [String] = (1000..<1000 + fitting + 7).map { "\($0)\(padding)" }
        for text: String in lines { queue.add(line(text)) }
        queue.add(line("fatal"), isUrgent: true)
        #expect(queue.droppedLines == 7)
        #expect(!queue.flush(until: .now + .milliseconds(10)))

        try LocalFile.write([0], to: ends[1], named: "gate")
        #expect(queue.flush(until: soon))
        let isInOrder: Bool =
            try directory.text("log") == (lines.prefix(fitting) + ["fatal\n"]).joined(separator: "\n")
        #expect(isInOrder)
        #expect(reports.withLock { $0 } == [7])
    }

    @Test("lines from concurrent threads have the same order in every output")
    func sameOrder() throws {
        let names = ["a", "b", "c"]
        let queues: [OutputQueue] = try names.map { try .open(directory[$0], mode: 0o600) }
        let (threads, linesPerThread) = (4, 5000)
        let writers = DispatchGroup()
        for thread in 0..<threads {
            let lines = (0..<linesPerThread).map { line("\(thread) \($0)") }
            writers.enter()
            BackgroundThread.start {
                for line in lines { OutputQueue.add(line, to: queues) }
                writers.leave()
            }
        }
        writers.wait()
        for queue in queues { #expect(queue.flush(until: soon)) }
        let logs = try names.map(directory.text)
        let (lines, orders) = (logs[0].split(separator: "\n").count, Set(logs).count)
        #expect(lines == threads * linesPerThread)
        #expect(orders == 1)
    }

    @Test("a failed line counts as dropped, and a failed batch is returned to its sender")
    func failures() {
        let queue = OutputQueue(LineWriter(descriptor: -1, name: "a test's closed output"))
        let code = Mutex<Int32?>(nil)
        queue.add(line("lost"))
        queue.addBatch(line("repeated")) { (failure: FileFailure?) in code.withLock { $0 = failure?.code } }
        #expect(queue.flush(until: soon))
        #expect(queue.droppedLines == 1)
        #expect(code.withLock { $0 } == EBADF)
    }

    @Test("a reopened file continues under its path, or in the old file if the path is unusable")
    func rotation() throws {
        let queue: OutputQueue = try .open(directory["log"], mode: 0o600)
        for name: String in ["first", "second"] {
            queue.add(line(name))
            #expect(queue.flush(until: soon))
            rename(directory["log"], directory[name])
            if name == "second" { mkdir(directory["log"], 0o700) }
            queue.reopen()
        }
        queue.add(line("third"))
        #expect(queue.flush(until: soon))
        #expect(try ["first", "second"].map(directory.text) == ["first\n", "second\nthird\n"])
    }

    @Test("every name of a standard stream gives its one queue")
    func standardStreams() throws {
        symlink("/dev/stderr", directory["log"])
        for name: String in ["stderr", "/dev/stderr", "/proc/self/fd/2", directory["log"]] {
            #expect(try OutputQueue.open(name, mode: 0o600) === OutputQueue.standardError)
        }
    }
}
