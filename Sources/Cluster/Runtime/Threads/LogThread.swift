import Automata
import Paxos
import Replica
import Synchronization
import WriteAheadLog

/// What the replica thread asks of the log thread, in order.
enum LogWork: Sendable {
    case record(ReplicaRecord)
    /// Leaves once every record before it is durable.
    case send(ReplicaMessage, to: ProcessID)
    /// Begin a segment whose first records are these.
    case cut(preamble: [ReplicaRecord])
    case remove(before: UInt64)
    /// The store has no room.
    case giveUpSpares
    /// Make durable what was appended on another thread.
    case synchronize
    case stop

    var isSend: Bool { if case .send = self { true } else { false } }
}

/// The log thread: writes what is queued, syncs once for all of it, then lets go the messages that promise it
/// and tells the replica thread.
///
/// When the disk is full nothing is lost: the thread keeps what is not written or not durable, tries again every half
/// second and says so. Any other failure ends the server, because after a failed sync nobody knows what
/// the disk holds.
///
/// While the thread has nothing to do, an event loop that does the replica thread's turn has the disk write a single record, and
/// goes on with what it has to do until it is told that the write has ended. That saves waking the thread, and whoever waits for
/// what it has written. When there is more to do by then the thread takes the write over: the event loop may be busy.
final class LogThread {
    private static let retryInterval = TimeSpan.milliseconds(500)

    private let mailbox = Mailbox<LogWork>(capacity: .max)
    /// How much work was handed over and not carried out, and one more while a write is under way that an event loop has begun.
    /// At 0 the log thread waits, and everything below is the replica thread's to use. One number says both, so that
    /// work which a write leaves to the log thread is counted before the write is not.
    private let unfinished = Atomic<Int>(0)
    /// The bell of the event loop that has begun the write under way; none when nothing is.
    private let bellOfWrite = Atomic<Int32>(noBell)
    private static let noBell: Int32 = -1
    /// Held by who ends that write, which is the event loop or the log thread.
    private let ending = Mutex(())
    private let bells = WriteCompletions()
    /// Begun without success, writes are tried ever more seldom.
    private var beginnings = Backoff()
    private var begunAt = Instant.zero
    /// What leaves when the write is durable.
    private var promises: [LogWork] = []
    private let log: WriteAheadLog
    private var markers: LogMarkers
    private let host: Mailbox<HostInput>
    private let network: PeerNetwork
    private let instruments: Instruments

    private var outbox: Outbox
    private var written: UInt64 = 0
    private var reported: UInt64 = 0
    private var isFull = false
    private var isSpaceLow = false
    private var hasAskedForCut = false
    private let isStopping = Atomic<Bool>(false)
    private var isStopped = false
    private var bytes: [UInt8] = []

    init(
        log: WriteAheadLog, markers: LogMarkers, host: Mailbox<HostInput>, network: PeerNetwork,
        instruments: Instruments
    ) {
        self.log = log
        self.markers = markers
        self.host = host
        self.network = network
        self.instruments = instruments
        outbox = Outbox(network)
    }

    // MARK: the replica thread's side

    /// Queues work for the log thread.
    func handOver(_ works: [LogWork]) {
        unfinished.add(works.count, ordering: .relaxed)
        mailbox.send(contentsOf: works)
    }

    /// Has the disk write the record that `works` begin with, if the caller runs on an event loop and nothing has to be waited
    /// for. Says whether it has taken them.
    func begin(_ works: [LogWork]) -> Bool {
        guard case .record(let record) = works[0], works.dropFirst().allSatisfy(\.isSend),
            LogMarkers.action(after: record) == .nothing,
            unfinished.load(ordering: .acquiring) == 0, beginnings.areDue()
        else { return false }
        // Who uses the log at a time is what this type is about.
        nonisolated(unsafe) unowned let thread = self
        guard let bell = bells.counter(onRing: { thread.onRing($0) }) else { return false }
        bytes.removeAll(keepingCapacity: true)
        record.encode(into: &bytes)
        guard log.canBegin(bytes.count), (try? log.append(bytes)) != nil else { return false }
        markers.note(record)
        instruments.walBytes.add(bytes.count)
        written += 1
        promises.append(contentsOf: works.dropFirst())
        begunAt = MonotonicClock.now()
        unfinished.add(1, ordering: .relaxed)
        bellOfWrite.store(bell, ordering: .releasing)
        if !log.beginSynchronizing(ringing: bell) {
            // The log thread would wait for a write that is none.
            bellOfWrite.store(Self.noBell, ordering: .releasing)
            handOver([.synchronize])
            unfinished.subtract(1, ordering: .releasing)
        }
        return true
    }

    /// Has the log thread wait for a write whose event loop does not come back to it.
    func relieve() {
        guard bellOfWrite.load(ordering: .acquiring) != Self.noBell else { return }
        handOver([.synchronize])
    }

    /// Event loops that run after the server's end no longer listen.
    func takeDownBells() { bells.takeDown() }

    /// Lets the thread finish what is queued and end. What has no room then was promised to nobody.
    func stop() {
        isStopping.store(true, ordering: .relaxed)
        handOver([.stop])
    }

    // MARK: the write that an event loop has begun

    /// It has ended, and this is its event loop; unless the log thread has seen to it.
    private func onRing(_ bell: Int32) {
        guard bellOfWrite.load(ordering: .acquiring) == bell else { return }
        let durable = ending.withLockIfAvailable { _ -> RecordNumber? in
            guard bellOfWrite.load(ordering: .acquiring) == bell else { return nil }
            do { return try endWrite(waits: false) } catch {
                onFailure(error)
                return nil
            }
        }
        if case .some(let record?) = durable { tellDurable(record) }
    }

    /// To be called while `ending` is held. Returns up to where records are durable, if the write has made them so.
    private func endWrite(waits: Bool) throws -> RecordNumber? {
        var progress: WriteProgress?
        defer {
            if progress != .underWay {
                bellOfWrite.store(Self.noBell, ordering: .releasing)
                unfinished.subtract(1, ordering: .releasing)
            }
        }
        progress = try log.endSynchronizing(waits: waits)
        guard progress != .underWay else { return nil }
        beginnings.found(progress == .durable)
        guard progress == .durable else {
            handOver([.synchronize])
            return nil
        }
        noteDurable(since: begunAt)
        letGo()
        noteSpace()
        return RecordNumber(written)
    }

    // MARK: the log thread's side

    /// The body of the log thread.
    func run() {
        var works: [LogWork] = []
        do {
            while !isStopped {
                mailbox.take(into: &works, until: nil)
                // Whatever the event loop is doing.
                let durable = try ending.withLock { _ in
                    bellOfWrite.load(ordering: .acquiring) == Self.noBell ? nil : try endWrite(waits: true)
                }
                if let durable { tellDurable(durable) }
                try carryOut(works)
                unfinished.subtract(works.count, ordering: .releasing)
            }
        } catch {
            onFailure(error)
        }
        log.close(lastRecord: markers.marker.encoded)
    }

    private func onFailure(_ error: any Error) {
        guard !isStopping.load(ordering: .relaxed) else { return }
        host.send(.failed("cannot write to the WAL: \(error)"))
    }

    private func carryOut(_ works: [LogWork]) throws {
        for work in works {
            switch work {
            case .record(let record):
                bytes.removeAll(keepingCapacity: true)
                record.encode(into: &bytes)
                try append()
                try appendMarker(after: record)
                written += 1
            case .send: promises.append(work)
            case .synchronize: break
            case .cut(let preamble): try cut(preamble)
            case .remove(let segment): try log.remove(before: segment)
            case .giveUpSpares: log.giveUpSpares()
            case .stop: isStopped = true
            }
        }
        let isDurable = try synchronize()
        letGo()
        if isDurable { tellDurable(RecordNumber(written)) }
        noteSpace()
    }

    private func tellDurable(_ record: RecordNumber) {
        host.bring(.durable(upTo: record), mayBeLost: false)
    }

    /// Sends what promises records that are durable now.
    private func letGo() {
        guard !promises.isEmpty else { return }
        for case .send(let message, let receiver) in promises { outbox.send(message, to: receiver) }
        promises.removeAll(keepingCapacity: true)
        outbox.flush(mayWrite: true)
    }

    /// Returns when everything that was written is durable, and says whether there was anything to make so.
    private func synchronize() throws -> Bool {
        guard reported < written else { return false }
        let begun = MonotonicClock.now()
        try synchronizeWhenThereIsRoom()
        noteDurable(since: begun)
        return true
    }

    /// Runs before the record counts as written, so that nothing depends on it until its marker is durable too.
    private func appendMarker(after record: ReplicaRecord) throws {
        markers.note(record)
        let action: LogMarkers.Action = LogMarkers.action(after: record)
        guard action != .nothing else { return }
        if action == .synchronizeAndAppendMarker { try synchronizeWhenThereIsRoom() }
        bytes = markers.marker.encoded
        try append()
    }

    private func synchronizeWhenThereIsRoom() throws {
        while true {
            do {
                try log.synchronize()
                break
            } catch let error as WriteAheadLogError where error.code == .full {
                // What is kept for the next segment may be all the room that there is.
                log.giveUpSpares()
                try waitForRoom(error)
            }
        }
        noteRoom()
    }

    private func noteDurable(since begun: Instant) {
        instruments.walSync.record(MonotonicClock.now().since(begun))
        reported = written
    }

    /// Appends the record in `bytes`, as soon as there is room. What came before it need not wait.
    private func append() throws {
        while true {
            do {
                try log.append(bytes)
                instruments.walBytes.add(bytes.count)
                return noteRoom()
            } catch let error as WriteAheadLogError where error.code == .full {
                if log.deleteSpares() { continue }
                if try synchronize() { host.send(.durable(upTo: RecordNumber(written))) }
                try waitForRoom(error)
            }
        }
    }

    // MARK: a full disk

    /// Throws when nobody waits for room any more.
    private func waitForRoom(_ error: WriteAheadLogError) throws {
        if !isFull {
            isFull = true
            host.send(.logFull(true))
        }
        if isStopping.load(ordering: .relaxed) { throw error }
        pause(LogThread.retryInterval)
    }

    private func noteRoom() {
        guard isFull else { return }
        isFull = false
        host.send(.logFull(false))
    }

    /// Without room for a segment the log goes on in the one that it has, and asks again later.
    private func cut(_ preamble: [ReplicaRecord]) throws {
        hasAskedForCut = false
        do {
            let segment = try log.cut(preamble: markers.completing(preamble).map(\.encoded))
            host.send(.segmentCut(segment))
        } catch let error as WriteAheadLogError where error.code == .full {
            host.send(.segmentCut(nil))
        }
    }

    private func noteSpace() {
        if log.wantsCut, !hasAskedForCut {
            hasAskedForCut = true
            host.send(.segmentFull)
        }
        if log.isSpaceLow != isSpaceLow {
            isSpaceLow.toggle()
            host.send(.logSpaceLow(isSpaceLow))
        }
    }
}
