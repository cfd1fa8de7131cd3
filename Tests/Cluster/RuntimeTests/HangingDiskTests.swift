import Automata
import Foundation
import NIOCore
import NIOPosix
import Synchronization
import Testing
import WriteAheadLog

@testable import Runtime

/// Files of the operating system whose writes and syncs do not return while a test says so.
private final class HangingFiles: FileSystem {
    private let gate = NSCondition()
    nonisolated(unsafe) private var hangs = false
    private let begun = Atomic(0)
    /// Writes that nobody waited for.
    var writesBegun: Int { begun.load(ordering: .relaxed) }

    func hang(_ hangs: Bool) {
        gate.withLock {
            self.hangs = hangs
            gate.broadcast()
        }
    }

    private func pass() {
        gate.withLock { while hangs { gate.wait() } }
    }

    private final class File: OpenFile {
        let file: any OpenFile
        let files: HangingFiles
        private var writer: DedicatedThread?
        private var failure: FileError?

        init(_ file: any OpenFile, _ files: HangingFiles) { (self.file, self.files) = (file, files) }

        var sizeAtOpening: Int { file.sizeAtOpening }
        func read(into buffer: UnsafeMutableRawBufferPointer, at offset: Int) throws(FileError) {
            try file.read(into: buffer, at: offset)
        }
        func write(_ bytes: UnsafeRawBufferPointer, at offset: Int) throws(FileError) {
            files.pass()
            try file.write(bytes, at: offset)
        }
        func writeDurably(_ bytes: UnsafeRawBufferPointer, at offset: Int) throws(FileError) {
            files.pass()
            try file.writeDurably(bytes, at: offset)
        }
        /// On a thread of its own, as nobody waits for it.
        func beginWriting(_ bytes: UnsafeRawBufferPointer, at offset: Int, ringing bell: Int32) -> Bool {
            files.begun.add(1, ordering: .relaxed)
            nonisolated(unsafe) let (this, bytes) = (self, bytes)
            writer = DedicatedThread(name: "writer") {
                do throws(FileError) { try this.writeDurably(bytes, at: offset) } catch {
                    this.failure = error
                }
                var one: UInt64 = 1
                _ = Glibc.write(bell, &one, 8)
            }
            return true
        }
        /// Called when the bell has rung, or by who waits for it.
        func endWriting(waits: Bool) throws(FileError) -> WriteProgress {
            writer?.join()
            if let failure { throw failure }
            return .durable
        }
        func reserve(_ range: Range<Int>) throws(FileError) { try file.reserve(range) }
        func synchronize() throws(FileError) {
            files.pass()
            try file.synchronize()
        }
    }

    private let system = SystemFiles.shared
    func create(_ path: String) throws(FileError) -> any OpenFile { File(try system.create(path), self) }
    func open(_ path: String) throws(FileError) -> any OpenFile { File(try system.open(path), self) }
    func names(in directory: String) throws(FileError) -> [String] { try system.names(in: directory) }
    func rename(_ path: String, to new: String) throws(FileError) { try system.rename(path, to: new) }
    func remove(_ path: String) throws(FileError) { try system.remove(path) }
    func makeDirectory(_ path: String) throws(FileError) { try system.makeDirectory(path) }
    func synchronizeDirectory(_ path: String) throws(FileError) { try system.synchronizeDirectory(path) }
}

@Suite("A log's disk that hangs") struct HangingDiskTests {
    @Test("a leader whose disk hangs gives way to one that can write, and takes part again when it can")
    func leaderGivesWay() throws {
        let files = ["n1": HangingFiles(), "n2": HangingFiles(), "n3": HangingFiles()]
        let cluster = TestCluster(size: 3) { $0.logFiles = files[$0.name]! }
        defer { for one in files.values { one.hang(false) } }
        try cluster.startAll()
        let slow = try #require(cluster.leader())
        let other = TestClient(cluster.servers[cluster.names.first { $0 != slow }!]!)
        try other.call(put("before"))
        files[slow]!.hang(true)
        // The others' disks suffice to choose.
        try other.call(put("meanwhile"))
        #expect(eventually { cluster.leader().map { $0 != slow } == true })
        #expect(cluster.hasLogged("the WAL's disk has completed no write"))
        for number in 0..<100 { try other.call(put("after\(number)")) }
        files[slow]!.hang(false)
        #expect(eventually { Set(cluster.servers.values.map(\.contentHash)).count == 1 })
        #expect(try TestClient(cluster.servers[slow]!).get("after99") == "v")
    }

    /// A process that is alone, and an event loop that nobody else uses.
    private func withEventLoop(
        _ body: (TestCluster, HangingFiles, any EventLoop) throws -> Void
    ) throws {
        let files = HangingFiles()
        let cluster = TestCluster(size: 1) { $0.logFiles = files }
        let loops = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        defer {
            files.hang(false)
            cluster.stopAll()
            try? loops.syncShutdownGracefully()
        }
        try cluster.startAll()
        try body(cluster, files, loops.next())
        // Now and then the replica thread is awake. Where it always is this test says nothing.
        #expect(files.writesBegun > 0)
    }

    @Test("an event loop that brings a put to a process that is alone does not wait for its disk")
    func nobodyElseWaits() throws {
        try withEventLoop { cluster, files, loop in
            nonisolated(unsafe) let client = TestClient(try #require(cluster.servers.values.first))
            for number in 0..<30 {
                try client.call(put("before\(number)"))
                usleep(2000)
                files.hang(true)
                let isBrought = Atomic(false)
                let mender = DedicatedThread(name: "mender") {
                    _ = eventually(within: 5) { isBrought.load(ordering: .acquiring) }
                    files.hang(false)
                }
                let begun = MonotonicClock.now()
                let token = try loop.submit { client.submit(put("meanwhile\(number)")) }.wait()
                let took = MonotonicClock.now().since(begun)
                isBrought.store(true, ordering: .releasing)
                mender.join()
                #expect(try client.wait(token)?.get() != nil)
                try #require(took < .seconds(4))
            }
        }
    }

    @Test("a write whose event loop is busy ends all the same", arguments: [true, false])
    func busyEventLoop(othersWrite: Bool) throws {
        try withEventLoop { cluster, _, loop in
            let server = try #require(cluster.servers.values.first)
            nonisolated(unsafe) let client = TestClient(server)
            let other = TestClient(server)
            for number in 0..<20 {
                usleep(2000)
                let (isBrought, isFree) = (DispatchSemaphore(value: 0), DispatchSemaphore(value: 0))
                nonisolated(unsafe) var token: UInt64 = 0
                loop.execute {
                    token = client.submit(put("busy\(number)"))
                    isBrought.signal()
                    isFree.wait()
                }
                isBrought.wait()
                defer { isFree.signal() }
                if othersWrite { try other.call(put("other\(number)")) }
                try #require(try client.wait(token, within: 5)?.get() != nil)
            }
        }
    }
}
