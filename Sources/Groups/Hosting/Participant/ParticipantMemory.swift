import Automata
import FileAccess
import NIOCore
import NIOPosix

/// What a participant finds again after a crash: who it is, who the others are, and what it kept.
///
///     magic · name · others · whether something was kept, and that · CRC-32C of all before
struct ParticipantMemory: WireForm, Sendable {
    private static let magic: UInt64 = 0x73796e_6f64_2070_31

    var me: ProcessID
    /// Empty until all were found.
    var others: [HostEntry] = []
    var kept: Payload?

    init(me: ProcessID) { self.me = me }

    func append(to form: inout ByteForm) {
        form.append(Self.magic)
        form.append(me)
        form.append(others)
        form.append(kept == nil ? 0 : 1 as UInt8)
        if let kept { form.append(kept) }
        form.append(UInt64(CRC32C.check(form.bytes)))
    }

    init(from reader: inout ByteFormReader) throws {
        guard try reader.word() == Self.magic else { throw ByteFormError.malformed }
        me = try reader.process()
        others = try reader.list()
        kept = try reader.byte() == 0 ? nil : try reader.payload()
        _ = try reader.word()
        try reader.end()
    }
}

/// The file in which that is, for one host at a time. It belongs to the loop; a thread waits for the disk.
final class ParticipantFile {
    private static let pause = TimeAmount.seconds(1)

    private let path: String
    private let host: SocketHost
    private var lock: Int32?
    /// The last thing that a thread was asked for.
    private var work: EventLoopFuture<Void>

    init(_ path: String, of host: SocketHost) {
        self.path = path
        self.host = host
        work = host.loop.makeSucceededVoidFuture()
    }

    /// Nil where there is none yet. Fails with `HostError.unusableFile`.
    func open() -> EventLoopFuture<ParticipantMemory?> {
        let opening = NIOThreadPool.singleton.runIfActive(eventLoop: host.loop) { [path] in
            do {
                let lock = try SystemFile.lock(path + ".lock")
                do { return (lock, try Self.read(path)) } catch {
                    SystemFile.unlock(lock)
                    throw error
                }
            } catch let error as FileFailure { throw HostError.unusableFile(error.callAndReason) }
        }.assumeIsolated().map { [self] lock, memory in
            self.lock = lock
            return memory
        }.nonisolated()
        work = opening.map { _ in }
        return opening
    }

    private static func read(_ path: String) throws -> ParticipantMemory? {
        guard SystemFile.exists(path) else { return nil }
        let bytes = try LocalFile.read(path)
        let check = CRC32C.check(Array(bytes.dropLast(8)))
        guard bytes.count > 8, bytes.suffix(8).reduce(0, { $0 << 8 | UInt64($1) }) == UInt64(check),
            let memory = Payload(bytes).read({ try ParticipantMemory(from: &$0) })
        else { throw HostError.unusableFile("\(path) is damaged or is not a participant's state file") }
        return memory
    }

    /// Calls `done` when it is durable, however often that has to be tried, or when the host has stopped and nothing that waits
    /// for it happens any more.
    func write(_ memory: ParticipantMemory, then done: @escaping () -> Void) {
        var form = ByteForm()
        memory.append(to: &form)
        let bytes = form.bytes
        work = NIOThreadPool.singleton.runIfActive(eventLoop: host.loop) { [path] in
            try LocalFile.replace(path, with: bytes, mode: 0o644, temporarySuffix: ".new")
        }
        work.assumeIsolated().whenComplete { [self] result in
            guard case .failure(let error) = result, !host.hasStopped else { return done() }
            host.settings.notice("cannot write the state file, will retry: \(error)")
            host.loop.assumeIsolated().scheduleTask(in: Self.pause) { [self] in write(memory, then: done) }
        }
    }

    /// Lets another host have it once nothing is written any more, which that one would not know of.
    func close() -> EventLoopFuture<Void> {
        work.assumeIsolated().flatMapError { [host] _ in host.loop.makeSucceededVoidFuture() }.map { [self] in
            if let lock { SystemFile.unlock(lock) }
            lock = nil
        }.nonisolated()
    }
}
