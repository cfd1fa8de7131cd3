import ChubbyProtocol
import Coordination
import ProtobufWire
import SynodClient

/// Runs the server's `CellMaster` for the Chubby clients of a test cluster.
final class CellFrontend {
    private let member: InProcessMember
    private let settings = MasterSettings(member: 1, key: CellKey(1, 2))
    private var master: CellMaster
    private var calls: [(number: UInt64, call: PendingCall, method: CellMethod)] = []
    private var links: [(number: UInt64, stream: ServerStream)] = []
    /// The latest credentials of each session, with its host.
    private var sessions: [(caller: Caller, host: Int)] = []
    private var lastNumber: UInt64 = 0

    init(_ member: InProcessMember) {
        self.member = member
        master = CellMaster(settings)
        tick()
    }

    func tick() { step(.ticked(leader: settings.member)) }

    func replaceMaster() {
        master = CellMaster(settings)
        tick()
    }

    func take(_ call: PendingCall, _ method: CellMethod, _ bytes: [UInt8]) {
        guard let request: CellRequest = try? CellRequest(decoding: bytes[...]) else {
            return call.response.complete(
                .failure(Self.failure(CellRefusal(.invalid, "the request is malformed"))))
        }
        lastNumber += 1
        calls.append((lastNumber, call, method))
        step(.called(lastNumber, method, request))
    }

    /// As in the server, only a wait for a lock ends with its caller.
    func cancel(_ call: PendingCall) {
        guard let index: Int = calls.firstIndex(where: { $0.call === call }) else { return }
        let (number, _, method): (UInt64, PendingCall, CellMethod) = calls.remove(at: index)
        if method == .acquire { step(.cancelled(call: number)) }
    }

    func dropCalls(as failure: AttemptFailure, where isLost: (Connection) -> Bool) {
        let lost: [PendingCall] = calls.map(\.call).filter { isLost($0.caller) }
        for call in lost { call.response.complete(.failure(failure)) }
        for call in lost { cancel(call) }
    }

    func receive(_ bytes: [UInt8], on stream: ServerStream) {
        guard let message: KeepAlive = try? KeepAlive(decoding: bytes[...]) else {
            return stream.finish(Self.failure(CellRefusal(.invalid, "the message is malformed")))
        }
        if !links.contains(where: { $0.stream === stream }) {
            lastNumber += 1
            links.append((lastNumber, stream))
        }
        for link in links where link.stream === stream { step(.keptAlive(link: link.number, message)) }
    }

    func close(_ stream: ServerStream) { links.removeAll { $0.stream === stream } }

    func endSessions(of host: Int) {
        for session in sessions where session.host == host {
            var farewell = KeepAlive()
            (farewell.caller, farewell.ends) = (session.caller, true)
            farewell.caller.epoch = master.epoch ?? session.caller.epoch
            lastNumber += 1
            step(.keptAlive(link: lastNumber, farewell))
            for link in links where link.stream.caller.host == host {
                link.stream.send(SessionUpdate.ended(session.caller).encoded)
            }
        }
        sessions.removeAll { $0.host == host }
    }

    private func step(_ input: MasterInput) {
        var inputs: [MasterInput] = [input]
        while !inputs.isEmpty {
            var outputs: [MasterOutput] = []
            do {
                try member.service.read {
                    try master.step(inputs, reading: $0, at: member.now, into: &outputs)
                }
            } catch {
                master.abandon(inputs, into: &outputs)
            }
            inputs = outputs.compactMap(carryOut)
        }
    }

    private func carryOut(_ output: MasterOutput) -> MasterInput? {
        switch output {
        case .confirm: return MasterInput(member.submit(.linearizableRead), to: nil)
        case .propose(let token, let command):
            return MasterInput(member.submit(.command(command.command)), to: token)
        case .answer(let call, let result): respond(to: call, result)
        case .list(let call, let listing):
            respond(to: call, (try? member.service.read(listing.read(from:))) ?? .failure(.notMaster))
        case .update(let number, let update):
            guard let stream: ServerStream = links.first(where: { $0.number == number })?.stream else {
                break
            }
            sessions.removeAll { $0.caller.session == update.caller.session }
            if !update.hasEnded { sessions.append((update.caller, stream.caller.host)) }
            stream.send(update.encoded)
        case .hangUp(let number, let refusal):
            links.first { $0.number == number }?.stream.finish(Self.failure(refusal))
        }
        return nil
    }

    private func respond(to number: UInt64, _ result: Result<CellAnswer, CellRefusal>) {
        guard let index: Int = calls.firstIndex(where: { $0.number == number }) else { return }
        calls.remove(at: index).call.response.complete(result.map(\.encoded).mapError(Self.failure))
    }

    private static func failure(_ refusal: CellRefusal) -> AttemptFailure {
        .status(
            CallStatus(
                code: CallStatus.Code(rawValue: Int(refusal.kind.rawValue)) ?? .unknown,
                message: refusal.description))
    }
}
