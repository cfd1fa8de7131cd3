import Automata
import GlobalSnapshot
import GroupCommunication
import NIOCore
import NIOPosix
import RollbackRecovery

/// A process of a distributed program: it has a channel to every other, and the program can be recorded as a whole while it
/// runs, and go back to what was recorded.
///
/// ```swift
/// let program = try await Program.join("bank", as: "alice", at: "0.0.0.0:7101", seeds: ["10.0.0.2:7101"])
/// for await event in program.events {
///     switch event {
///     case .installed(let processes): others = processes.filter { $0.name != "alice" }
///     case .received(let payload, _): balance += amount(payload)
///     case .stateWanted(let snapshot): snapshot.answer(Payload("\(balance)"))
///     case .wentBack(let state): balance = amount(state)
///     case .waits, .excluded: break
///     }
/// }
/// ```
/// Anybody asks for a snapshot, by `try await program.snapshot()`, and nobody stops for it: see `RecoverableProcess`.
///
/// A state is that of the moment of its answer: what the process has sent by then is on its way, and not what it sends
/// afterwards. Where several tasks of a process send, each changes the state and sends in one go: on an actor, `send` counts
/// from the moment at which it is called.
public final class Program: Sendable {
    /// Another process, or this one.
    public struct Peer: Hashable, Sendable {
        /// Who starts anew has another.
        public let id: ProcessID
        /// What it calls itself, and calls itself again when it has started anew.
        public let name: String
    }

    public let events: ProgramEvents
    private let handle: ProgramHandle
    private let port: ProgramPort
    private let settings: HostSettings
    /// Nil without a state directory.
    private let service: SnapshotService?

    private init(_ core: ProgramCore, _ opened: SnapshotService.Opened?) {
        let handle = ProgramHandle(core: NIOLoopBound(core, eventLoop: core.loop), loop: core.loop)
        (self.handle, port, settings) = (handle, core.port, core.member.host.settings)
        service = opened.map { SnapshotService($0, core.member.host.settings, handle, port: core.port) }
        if let service {
            let duties = Task { await service.run() }
            core.onClose = { duties.cancel() }
        }
        let tenancy = Tenancy { handle.loop.execute { _ = handle.core.value.close() } }
        events = ProgramEvents(source: core.news, port: core.port, resumable: service?.port, tenancy) {
            process in
            let name = try? await handle.on { $0.member.findName(of: process) }
            return Peer(id: process, name: name ?? "\(process)")
        }
    }

    /// Returns once this process is one of the program's. Throws `HostError`, and what listening throws; `HostError.hasStopped`
    /// where the task is cancelled meanwhile.
    public static func join(
        _ program: String, as name: String, at address: HostAddress, seeds: [HostAddress] = [],
        journal: String? = nil
    ) async throws -> Program {
        var settings = HostSettings(cluster: program, listening: address)
        (settings.name, settings.journal) = (name, journal)
        return try await join(settings, seeds: seeds)
    }

    /// The same with everything that can be chosen.
    ///
    /// With `HostSettings.stateDirectory`, the program is recorded periodically and recovers by itself. The application then
    /// gets `.wentBack` before its first `.installed`, and no message is lost except by a rollback.
    public static func join(
        _ settings: HostSettings, seeds: [HostAddress], process: RecoverableProcess.Settings = .init(),
        on group: any EventLoopGroup = MultiThreadedEventLoopGroup.singleton
    ) async throws -> Program {
        let loop = group.next()
        let opened = try await SnapshotService.open(settings, seeds: seeds)
        let made = try await loop.submit {
            Program(try ProgramCore(settings, process, size: opened?.size, on: loop), opened)
        }.get()
        do {
            try await withTaskCancellationHandler {
                try await made.on { $0.member.join(through: seeds) }
            } onCancel: {
                loop.execute { made.handle.core.value.member.giveUpJoining() }
            }
            try await made.service?.activate()
        } catch {
            await made.close()
            throw error
        }
        return made
    }

    private func on<Answer: Sendable>(
        _ body: @escaping @Sendable (ProgramCore) -> EventLoopFuture<Answer>
    ) async throws -> Answer {
        try await handle.on(body)
    }

    /// Where other processes reach this one: a seed for them.
    public var address: HostAddress {
        get async throws { try await on { $0.loop.makeSucceededFuture($0.member.host.address) } }
    }

    // MARK: Channels

    /// Sends through the channel to another process, of which `.installed` has told. Returns when there is room for more. What
    /// is meant for one that is gone is lost. Throws `HostError`: `.hasStopped` after `leave` and `close`, `.tooLarge` for more than
    /// `HostSettings.payloadLimit`.
    ///
    /// With a state directory, a message waits for a process that is gone. Throws `GroupError.busy`, and sends nothing, while
    /// 64 MiB are waiting for it.
    public func send(
        _ payload: Payload, to peer: Peer, isolation: isolated (any Actor)? = #isolation
    ) async throws {
        try await waitForRoom(to: try enqueue(payload, to: peer))
    }

    /// The first half of `send`. Returns the process for which to wait.
    package func enqueue(_ payload: Payload, to peer: Peer) throws -> ProcessID {
        try settings.check(payload)
        if let service, peer.name != settings.name {
            return try service.port.send(payload, to: peer.name) ?? peer.id
        }
        port.act(.send(payload, to: peer.id))
        return peer.id
    }

    package func waitForRoom(to process: ProcessID) async throws { try await port.waitForRoom(to: process) }

    // MARK: Snapshots

    /// The state of all processes and what is on its way between them, as of one consistent cut. Throws `SnapshotAbortion`
    /// where somebody comes or goes meanwhile, or does not answer; the next one can succeed.
    public func snapshot() async throws -> ProgramSnapshot {
        if let service { try await service.snapshot().snapshot } else { try await handle.snapshot() }
    }

    /// Takes the program back: every process is told `.wentBack` with its state, and then receives what was on its way to it.
    /// What was sent since is lost. Returns when that is agreed. Throws `ProgramError` where the processes are not those of the
    /// snapshot, by their names, or somebody comes or goes meanwhile.
    public func goBack(to snapshot: ProgramSnapshot) async throws {
        if let service {
            try await service.goBack(to: snapshot)
        } else {
            try await handle.goBack(to: snapshot)
        }
    }

    /// What came of the last snapshots that were asked for here, the latest last.
    public var history: [SnapshotRecord] {
        get async throws { try await on { $0.loop.makeSucceededFuture($0.history) } }
    }

    /// As `Group.goOn`: ends the wait for processes that do not answer.
    public func goOn() async throws { try await on { $0.member.goOn() } }

    // MARK: Ending

    /// Ends in order: what this process has sent arrives. Where that takes more than ten seconds, as when most others are away, it
    /// ends as by `close`.
    ///
    /// With a state directory, it first asks for the state with `.stateWanted`, so keep reading events. The process then
    /// resumes from that state when it restarts, and no other process rolls back.
    public func leave() async {
        await service?.saveForRestart()
        try? await on { $0.member.leave() }
        await close()
    }

    /// The application has ended, so `leave` does not wait for its final state.
    package func applicationEnded() { service?.port.applicationEnded() }

    /// Ends at once, as a crash would: the others notice that this process is gone.
    public func close() async {
        guard events.tenancy.end() else { return }
        try? await on { $0.close() }
        service?.close()
    }
}

/// Why a program does not go back.
public struct ProgramError: Error, Hashable, Sendable, CustomStringConvertible {
    public enum Code: Hashable, Sendable {
        /// The snapshot is of other processes than take part.
        case otherProcesses
        /// Somebody came or went meanwhile: try again.
        case viewChanged
        /// This process is at it already.
        case underWay
        /// Two processes call themselves the same, so that nobody knows whose a state is.
        case ambiguousName
        /// Files that hold no snapshot.
        case unreadable
    }

    public let code: Code
    public let description: String

    init(_ code: Code, _ description: String) {
        self.code = code
        self.description = description
    }

    init(_ failure: RecoverableProcess.ReturnFailure) {
        switch failure {
        case .otherProcesses:
            self.init(.otherProcesses, "the snapshot's processes differ from the running ones")
        case .viewChanged: self.init(.viewChanged, "a process joined or left during the rollback")
        case .underWay: self.init(.underWay, "this process is already rolling back the program")
        }
    }
}
