import Automata
import ChubbyProtocol
import Coordination
import Endpoints
import NIOCore

/// Runs `CellMaster` on an event loop: gives it what clients say, the time and a view of the store, and carries its outputs out.
package final class MasterHost: CellBackend, Endpoint, TurnReader, @unchecked Sendable {
    private let desk: CellDesk
    private let shell: EndpointShell
    private let notice: @Sendable (String) -> Void
    private var master: CellMaster
    private var inputs: [MasterInput] = []
    private var outputs: [MasterOutput] = []
    /// Reads that a quorum has confirmed, which wait for the next view.
    private var reads: [(CellReader?) throws -> Void] = []
    private var sampler: MasterSampler = MasterSampler()
    private var ticks: RepeatedTask?
    private var isStepDue = false
    private var toldEpoch: UInt64?
    /// Unlike the event loop's clock it goes on while the machine is suspended, so the master notices that as a stall.
    private let origin = ContinuousClock.now

    /// On the desk's event loop. `notice` hears sentences for the log.
    package init(
        _ settings: MasterSettings, for desk: CellDesk, of service: any CoordinationService,
        notice: @escaping @Sendable (String) -> Void
    ) {
        (self.desk, self.notice, master) = (desk, notice, CellMaster(settings))
        shell = EndpointShell(service, on: desk.loop)
        shell.open(for: self)
        (desk.backend, desk.ownAddress) = (self, settings.address)
        tick()
        ticks = desk.loop.scheduleRepeatedTask(initialDelay: .milliseconds(100), delay: .milliseconds(100)) {
            _ in self.tick()
        }
    }

    /// On the desk's event loop.
    package func stop() {
        ticks.take()?.cancel()
        desk.stop()
        shell.close()
        serve(exchange(&reads, with: []), from: nil)
        desk.metrics.set(CellMetrics.Gauges())
    }

    /// On the desk's event loop.
    package var waits: CellWaits { master.waits }

    private func tick() {
        take(.ticked(leader: shell.service.status.leaderID))
        shell.flush()
    }

    package func take(_ input: MasterInput) {
        guard !shell.isClosed else { return }
        if inputs.isEmpty, reads.isEmpty { shell.awaitView(self) }
        inputs.append(input)
        sampler.note(input)
    }

    package func readLinearizably(_ body: @escaping (CellReader?) throws -> Void) {
        guard master.epoch != nil, !shell.isClosed else { return (try? body(nil)) ?? () }
        shell.submit(.linearizableRead, for: Confirmation(for: body, of: self))
    }

    private func serve(_ reads: [(CellReader?) throws -> Void], from view: (any OrderedReader)?) {
        for read in reads {
            do { try read(view.map(CellReader.init)) } catch {
                shell.service.note(failedReading: error)
                try? read(nil)
            }
        }
    }

    /// The master takes one step for all connections that the event loop has found readable.
    package func onReadComplete() {
        guard !isStepDue else { return }
        isStepDue = true
        desk.loop.execute {
            self.isStepDue = false
            self.shell.flush()
        }
    }

    package func beginReads(in view: any OrderedReader) {}

    package func onDeliveries(_ deliveries: [ServiceDelivery]) {
        for case .answer(let token, let answer) in deliveries { shell.answer(token, answer) }
        shell.flush()
    }

    package func onView(_ view: any OrderedReader, within _: WorkAllowance) {
        let now = Instant(nanoseconds: UInt64(TimeAmount(ContinuousClock.now - origin).nanoseconds))
        master.stopRenewing(desk.traffic.endingSessions.chubbySessions)
        do {
            try master.step(inputs, reading: view, at: now, into: &outputs)
        } catch {
            shell.service.note(failedReading: error)
            master.abandon(inputs, into: &outputs)
        }
        carryOut(with: view)
    }

    package func onNoView(_ error: any Error) {
        master.abandon(inputs, into: &outputs)
        carryOut(with: nil)
    }

    private func carryOut(with view: (any OrderedReader)?) {
        let due = outputs
        let confirmed: [(CellReader?) throws -> Void] = reads
        (inputs, outputs, reads) = ([], [], [])
        serve(confirmed, from: view)
        for output in due {
            sampler.note(output, of: master)
            switch output {
            case .confirm: shell.submit(.linearizableRead, for: Question(token: nil, of: self))
            case .propose(let token, let command):
                shell.submit(request(for: command, proposedAs: token), for: Question(token: token, of: self))
            case .list(let call, let listing):
                desk.deliver(to: call) { [service = shell.service] in Self.read(listing, from: service) }
            case .answer, .update, .hangUp: desk.deliver(output)
            }
        }
        if let gauges: CellMetrics.Gauges = sampler.sample(master) { desk.metrics.set(gauges) }
        guard master.epoch != toldEpoch else { return }
        toldEpoch = master.epoch
        notice(
            master.epoch.map {
                "this member became the Chubby master in epoch \($0), with \(master.sessionCount) sessions"
            }
                ?? "this member is no longer the Chubby master")
    }

    package func principal(of caller: Caller) -> String? { master.principal(of: caller) }

    private func request(for command: CellCommand, proposedAs token: UInt64) -> ServiceRequest {
        guard let (call, principal) = master.origin(ofProposal: token),
            let client: ClientLabel = desk.writer(of: call)
        else { return .command(command.command) }
        let request: ServiceRequest = desk.traffic.request(
            for: command.command, from: principal.isEmpty ? client : client.naming(principal.utf8))
        return desk.callsPassingQuotas.contains(call) ? request.passingPrefixQuotas : request
    }

    /// Runs in the read pool. The view is opened here, so that a queued listing does not hold one.
    private static func read(
        _ listing: DirectoryListing, from service: any CoordinationService
    ) -> Result<CellAnswer, CellRefusal> {
        do {
            let view = try service.openView()
            defer { view.close() }
            return try listing.read(from: view)
        } catch {
            service.note(failedReading: error)
            return .failure(CellRefusal(.unavailable, "cannot list the directory: \(error)"))
        }
    }

    /// The confirmation for a read without a session.
    private final class Confirmation: ServiceCaller {
        private var read: ((CellReader?) throws -> Void)?
        private let host: MasterHost

        init(for read: @escaping (CellReader?) throws -> Void, of host: MasterHost) {
            (self.read, self.host) = (read, host)
        }

        var isOver: Bool { false }
        func onStop() { try? read.take()?(nil) }
        func receive(_ answer: Result<ServiceAnswer, ServiceError>, tag: Int) {
            guard case .success = answer, !host.shell.isClosed, let read = read.take() else {
                return onStop()
            }
            if host.inputs.isEmpty, host.reads.isEmpty { host.shell.awaitView(host) }
            host.reads.append(read)
        }
    }

    /// A confirmation, or a command with its token.
    private final class Question: ServiceCaller {
        private let token: UInt64?
        private let host: MasterHost

        init(token: UInt64?, of host: MasterHost) { (self.token, self.host) = (token, host) }

        var isOver: Bool { false }
        func onStop() {}
        func receive(_ answer: Result<ServiceAnswer, ServiceError>, tag: Int) {
            host.take(MasterInput(answer, to: token))
        }
    }
}
