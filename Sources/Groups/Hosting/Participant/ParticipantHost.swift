import Automata
import NIOCore
import NIOPosix
import Synchronization

/// A process of any protocol on sockets: the same value that the simulator and the checker host.
///
/// ```swift
/// let host = try await ParticipantHost.start(settings, among: ["10.0.0.1:7001", "10.0.0.2:7001"]) { place in
///     MyProcess(place.process, others: place.contacts)
/// }
/// try await host.ask(.enter)
/// for await report in host.reports { … }
/// ```
///
/// The processes are those that find each other when they start. Messages may be lost, as where a connection ends, so that a
/// protocol says again what matters. Who keeps nothing and starts anew has another name, and is nobody whom the others know; who
/// keeps something comes back as the one it was (`Participant.Kept`). Groups whose members come and go are there already
/// (`Group`).
public final class ParticipantHost<Process: Participant>: Sendable {
    /// What this process is called, and the others.
    public let place: Place
    /// For one reader. As long as it does not read, others wait who send much.
    public let reports: ParticipantReports<Process.Report>
    private let core: NIOLoopBound<ParticipantCore<Process>>
    private let loop: any EventLoop
    private let isClosed = Atomic(false)

    private init(_ core: ParticipantCore<Process>, at place: Place) {
        self.place = place
        reports = ParticipantReports(queue: core.reports)
        loop = core.host.loop
        self.core = NIOLoopBound(core, eventLoop: loop)
    }

    /// Who holds none any more runs none.
    deinit {
        guard !isClosed.load(ordering: .relaxed) else { return }
        let core = core
        loop.execute { _ = core.value.close() }
    }

    /// Waits until all others are there, and starts the process that `process` makes. Throws `HostError`, and what listening
    /// throws; `HostError.hasStopped` where the task is cancelled meanwhile.
    ///
    /// - Parameters:
    ///   - addresses: where all processes listen; the same list for each of them. A place has the others in its order. Who comes
    ///     back finds them by its file.
    ///   - file: for a process that keeps something: what it kept is there again, and nobody else may use it.
    public static func start(
        _ settings: HostSettings, among addresses: [HostAddress], keepingIn file: String? = nil,
        on group: any EventLoopGroup = MultiThreadedEventLoopGroup.singleton,
        process: @escaping @Sendable (Place) -> Process
    ) async throws -> ParticipantHost {
        guard settings.stateDirectory == nil else {
            throw GroupError(
                .invalidSettings, "a participant has no state directory; name its file in keepingIn")
        }
        try settings.checkHasNoDirectorySettings()
        guard settings.creationRule == .majority else {
            throw GroupError(
                .invalidSettings, "a participant has a fixed list of peers, and no creation rule")
        }
        let loop = group.next()
        let core = try await loop.submit {
            NIOLoopBound(ParticipantCore<Process>(settings, on: loop), eventLoop: loop)
        }.get()
        do {
            return try await withTaskCancellationHandler {
                try await loop.flatSubmit {
                    core.value.begin(among: addresses, keepingIn: file, process).assumeIsolated()
                        .map { ParticipantHost(core.value, at: $0) }.nonisolated()
                }.get()
            } onCancel: {
                loop.execute { _ = core.value.close() }
            }
        } catch {
            try? await loop.flatSubmit { core.value.close() }.get()
            throw error
        }
    }

    /// Where others reach this process.
    public var address: HostAddress {
        get async throws { try await loop.submit { [core] in core.value.host.address }.get() }
    }

    /// Throws `HostError.hasStopped` after `close`.
    public func ask(_ request: Process.Request) async throws {
        guard !isClosed.load(ordering: .relaxed) else { throw HostError.hasStopped }
        try await loop.submit { [core] in core.value.process.step(.requested(request)) }.get()
    }

    /// Ends at once, as a crash would.
    public func close() async {
        guard !isClosed.exchange(true, ordering: .relaxed) else { return }
        try? await loop.flatSubmit { [core] in core.value.close() }.get()
    }
}
