import Automata
import NIOCore

/// What a `ParticipantHost` does on its event loop.
final class ParticipantCore<Process: Participant> {
    let host: SocketHost
    private(set) var process: HostedProcess<Process>!
    private(set) var reports: EventQueue<ParticipantReport<Process.Report>>!
    private var memory: ParticipantMemory
    /// Nil for a process that keeps nothing.
    private var file: ParticipantFile?
    private var isOver = false

    init(_ settings: HostSettings, on loop: any EventLoop) {
        let host = SocketHost(settings, protocolVersion: Process.protocolVersion, on: loop)
        self.host = host
        host.takeName()
        memory = ParticipantMemory(me: host.me)
        let bound = NIOLoopBound(host, eventLoop: loop)
        reports = EventQueue { loop.execute { bound.value.setReadingBulk(true) } }
        process = HostedProcess(on: host) { [weak self] state in
            self?.keep(state)
        } report: { [reports] report in
            let hasRoom = reports!.add(ParticipantReport(content: report), wakingAfterTurnOf: loop)
            if !hasRoom { host.setReadingBulk(false) }
        }
        host.onMessage = { [weak process] in try process?.receive($0, from: $1) }
    }

    /// - Parameter path: of the file that the process finds again after a crash.
    func begin(
        among addresses: [HostAddress], keepingIn path: String?, _ make: @escaping (Place) -> Process
    ) -> EventLoopFuture<Place> {
        let promise = host.loop.makePromise(of: Place.self)
        guard Process.keepsSomething else {
            listen(addresses, promise, make)
            return promise.futureResult
        }
        guard let path else {
            promise.fail(
                HostError.unusableFile("\(Process.self) has durable state, but no state file was given"))
            return promise.futureResult
        }
        let file = ParticipantFile(path, of: host)
        self.file = file
        file.open().assumeIsolated().whenComplete { [self] result in
            switch result {
            case .failure(let error): promise.fail(error)
            case .success(let found?):
                memory = found
                host.takeName(found.me)
                listen(addresses, promise, make)
            // Others may go on with a name as soon as they have heard it.
            case .success(nil): file.write(memory) { [self] in listen(addresses, promise, make) }
            }
        }
        return promise.futureResult
    }

    private func listen(
        _ addresses: [HostAddress], _ found: EventLoopPromise<Place>, _ make: @escaping (Place) -> Process
    ) {
        guard !isOver else { return found.fail(HostError.hasStopped) }
        host.listen().assumeIsolated().whenComplete { [self] result in
            switch result {
            case .failure(let error): found.fail(error)
            case .success where memory.others.isEmpty: find(addresses, found, make)
            case .success:
                host.learn(memory.others)
                start(found, make)
            }
        }
    }

    private func find(
        _ addresses: [HostAddress], _ found: EventLoopPromise<Place>, _ make: @escaping (Place) -> Process
    ) {
        EventLoopFuture.whenAllComplete(addresses.map { host.inquire(at: $0) }, on: host.loop)
            .assumeIsolated()
            .whenSuccess { [self] answers in
                guard !isOver else { return found.fail(HostError.hasStopped) }
                for case .failure(let error as HostError) in answers { return found.fail(error) }
                let there = answers.compactMap { try? $0.get() }
                guard there.count == addresses.count else {
                    host.loop.assumeIsolated().scheduleTask(in: .milliseconds(200)) { [self] in
                        find(addresses, found, make)
                    }
                    return
                }
                let names = there.compactMap { found -> ProcessID? in
                    switch found {
                    case .member(let name), .seeker(let name): name
                    case .itself, .stands: nil
                    }
                }
                memory.others = host.entries(of: names)
                guard let file else { return start(found, make) }
                file.write(memory) { [self] in start(found, make) }
            }
    }

    private func start(_ found: EventLoopPromise<Place>, _ make: (Place) -> Process) {
        guard !isOver else { return found.fail(HostError.hasStopped) }
        host.isIn = true
        let place = Place(host.me, contacts: memory.others.map(\.process))
        var new = make(place)
        if let kept = memory.kept {
            guard let state = kept.read({ try Process.Kept(from: &$0) }) else {
                return found.fail(HostError.unusableFile("\(Process.self) cannot decode its state file"))
            }
            new.recover(state)
        }
        process.start(new)
        found.succeed(place)
    }

    private func keep(_ state: Process.Kept) {
        var form = ByteForm()
        state.append(to: &form)
        memory.kept = Payload(form.bytes)
        file?.write(memory) { [weak process] in process?.kept() }
    }

    func close() -> EventLoopFuture<Void> {
        guard !isOver else { return host.loop.makeSucceededVoidFuture() }
        isOver = true
        process.stop()
        reports.end()
        guard let file else { return host.stop() }
        return host.stop().and(file.close()).map { _ in }
    }
}
