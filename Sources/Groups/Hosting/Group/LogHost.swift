import Automata
import GroupCommunication
import NIOCore
import NIOPosix

/// Carries out what the `DurableLog` of a group member asks for, and reports why it waits.
///
/// Lives on the host's event loop.
final class LogHost {
    private static let forcingLimit = TimeAmount.seconds(30)
    /// Shorter waits are normal while the members start.
    private static let noticeDelay = TimeAmount.seconds(2)

    private let file: LogFile
    private let process: HostedProcess<LastingMember>
    private let fail: (HostError) -> Void
    private var forced: [EventLoopPromise<Void>] = []
    private var forcingEnd: Scheduled<Void>?
    private var lastNotice: String?
    /// Nil while the log runs.
    private(set) var waitingReason: String?

    private var loop: any EventLoop { process.host.loop }

    /// - Parameter fail: ends the membership.
    init(_ file: LogFile, _ process: HostedProcess<LastingMember>, fail: @escaping (HostError) -> Void) {
        (self.file, self.process, self.fail) = (file, process, fail)
    }

    func write(_ write: LogWrite) {
        NIOThreadPool.singleton.runIfActive(eventLoop: loop) { [file] in try file.write(write) }
            .assumeIsolated().whenComplete { [weak self] result in
                switch result {
                case .success: self?.process.step(.requested(.log(.written)))
                case .failure(let error): self?.fail(.unusableFile("\(error)"))
                }
            }
    }

    func onRejected(_ rejection: Rejection) {
        let reason: String =
            switch rejection {
            case .otherDirectory:
                "the state directory \(process.host.settings.stateDirectory ?? "") belongs to another group than the "
                    + "running one of that name, or is a copy of a member's; keep it until you know which has your data"
            case .singleVoter:
                "the running group was created with a single seed, and so takes no other members; "
                    + "give all members the same list of seeds"
            case .tooFewSeeds(let voters):
                "the group has \(voters) voters, and this process lists fewer seeds"
            }
        loop.assumeIsolated().execute { [weak self] in self?.fail(.unusableFile(reason)) }
    }

    func onBlocked(_ missing: MissingQuorum) {
        let names: String = missing.names.isEmpty ? "none" : missing.names.joined(separator: ", ")
        let reason: String =
            missing.isCreation
            ? "waits for \(missing.needed) more of the seeds to create the group; present: \(names)"
                + (process.process?.log?.role.isSeed == false
                    ? "; its own address is not among its seeds" : "; all must list the same seeds")
            : "waits for \(missing.needed) of these members, with the state directories that they had: \(names)"
        waitingReason = reason
        loop.assumeIsolated().scheduleTask(in: Self.noticeDelay) { [weak self] in
            guard let self, waitingReason == reason, lastNotice != reason else { return }
            lastNotice = reason
            process.host.settings.notice(
                "this process " + reason
                    + (missing.isCreation ? "" : "; if those are lost, see synod group go-on"))
        }
    }

    func onRunning() {
        (waitingReason, lastNotice) = (nil, nil)
        endForcing(.success(()))
    }

    /// Fulfilled when the log runs.
    func goOn() -> EventLoopFuture<Void> {
        guard process.process?.log?.isRunning == false else { return loop.makeSucceededVoidFuture() }
        let promise: EventLoopPromise<Void> = loop.makePromise()
        forced.append(promise)
        forcingEnd?.cancel()
        forcingEnd = loop.assumeIsolated().scheduleTask(in: Self.forcingLimit) { [weak self] in
            // The request must not take effect during some later partition.
            self?.process.step(.requested(.log(.force(false))))
            let remedy: String =
                "start more than half of the seeds first, with empty directories where theirs are lost"
            self?.endForcing(.failure(GroupError(.timedOut, "the group cannot continue; \(remedy)")))
        }
        process.step(.requested(.log(.force(true))))
        return promise.futureResult
    }

    private func endForcing(_ result: Result<Void, any Error>) {
        forcingEnd?.cancel()
        let promises: [EventLoopPromise<Void>] = exchange(&forced, with: [])
        for promise in promises { promise.completeWith(result) }
    }

    /// Fulfilled when another member can open the directory.
    func close() -> EventLoopFuture<Void> {
        waitingReason = nil
        endForcing(.failure(HostError.hasStopped))
        return NIOThreadPool.singleton.runIfActive(eventLoop: loop) { [file] in file.close() }
    }
}
