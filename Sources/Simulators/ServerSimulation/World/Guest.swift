import Automata
import CSimulatedLibc
import FileAccess
import Glibc

/// An unmodified program on a simulated machine. It takes a step whenever it has an input or reaches its own deadline.
@Simulated final class Guest {
    enum Exit: Equatable {
        case code(Int32)
        case killed
        /// It has called exec to start afresh.
        case restart
    }

    private static var count: Int = 0

    let machine: Machine
    private(set) var exit: Exit?
    var onExit: @Simulated (Exit) -> Void = { _ in }
    var onLine: @Simulated (String) -> Void = { _ in }
    /// Called whenever a step ends while a write is on its way to the disk.
    var onDiskBusy: @Simulated () -> Void = {}
    /// Called with the former path of each file that it has deleted or renamed.
    var onRemoved: @Simulated (String) -> Void = { _ in }

    private let process: GuestProcess
    private let log: String
    private var sockets: [UInt64: Socket] = [:]
    private var deadline: Instant?
    private var isStepDue: Bool = false
    /// While it is suspended: the sockets on which it listens, by address, and the connections that it has lost.
    private var suspension: (listeners: [UInt64: UInt64], lost: [UInt64])?

    init(_ arguments: [String], on machine: Machine) {
        Self.count += 1
        (self.machine, log) = (machine, "\(Self.count).log")
        World.trace("\(machine.name) starts \(arguments.dropFirst().joined(separator: " "))")
        process = GuestProcess(arguments, in: machine.name, log: log)
        machine.guests.append(self)
        process.queue(SIM_SEED, a: World.random.next())
        sendMachine()
    }

    static func endAll() {
        for guest: Guest in Machine.all.flatMap(\.guests) {
            guest.onExit = { _ in }
            guest.kill()
        }
    }

    /// All that it has written to stdout and stderr.
    var output: String { String(decoding: (try? LocalFile.read(machine.path(log))) ?? [], as: UTF8.self) }

    var lastLines: String { output.split(separator: "\n").suffix(3).joined(separator: "\n  ") }

    // MARK: Inputs

    func send(_ kind: sim_kind, socket: UInt64 = 0, a: UInt64 = 0, b: UInt64 = 0, payload: [UInt8] = []) {
        process.queue(kind, socket: socket, a: a, b: b, payload: payload)
        stepSoon()
    }

    func sendMachine() { send(SIM_MACHINE, payload: withUnsafeBytes(of: machine.properties) { Array($0) }) }

    func kill() {
        guard exit == nil else { return }
        process.queue(SIM_KILL, a: machine.hasPower ? 0 : 1)
        process.flush()
        end(.killed)
    }

    func accept(_ id: UInt64, on listener: UInt64, from origin: UInt64) -> Socket {
        send(SIM_ACCEPTED, socket: listener, a: id, b: origin)
        return socket(id)
    }

    /// Resets all its connections, as a firewall does that has lost its state.
    func resetConnections() {
        for id: UInt64 in sockets.keys.sorted() where id >= SIM_FIRST_ACCEPTED {
            sockets[id]?.fail(ECONNRESET)
        }
    }

    /// Takes it off its machine, which goes on without it. Its peers see its connections end.
    func suspend() {
        let listeners: [UInt64: UInt64] = machine.listeners.filter { $0.value.guest === self }
            .mapValues { $0.socket }
        let lost: [UInt64] = sockets.keys.sorted().filter { sockets[$0]?.leadsToOtherMachine == true }
        for id: UInt64 in lost { sockets[id]?.close(resets: true) }
        suspension = (listeners, lost)
        leaveMachine()
    }

    /// Puts it back. It learns only after a while that its connections are gone.
    func wake() {
        guard let (listeners, lost) = suspension else { return }
        suspension = nil
        machine.guests.append(self)
        for (address, id) in listeners { machine.listeners[address] = (self, id) }
        sendMachine()
        let longestDelay: UInt64 = World.random.element([1, 300, 3000])
        for id: UInt64 in lost {
            World.schedule(at: World.now + World.span(milliseconds: 0...longestDelay)) { [self] in
                if sockets[id] != nil { send(SIM_FAILED, socket: id, a: UInt64(ECONNRESET)) }
            }
        }
    }

    private func leaveMachine() {
        machine.guests.removeAll { $0 === self }
        machine.listeners = machine.listeners.filter { $0.value.guest !== self }
    }

    private func socket(_ id: UInt64) -> Socket {
        if let known: Socket = sockets[id] { return known }
        let socket = Socket(on: machine)
        socket.onSegment = { [self] segment in
            switch segment {
            case .connected(let address): send(SIM_CONNECTED, socket: id, a: address)
            case .data(let bytes): send(SIM_DATA, socket: id, payload: bytes)
            case .consumed(let count): send(SIM_CONSUMED, socket: id, a: count)
            case .end: send(SIM_END, socket: id)
            case .failed(let errno): send(SIM_FAILED, socket: id, a: UInt64(errno))
            }
        }
        socket.onRetransmitting = { [self] in send(SIM_RETRANSMITTING, socket: id, a: $0 ? 1 : 0) }
        sockets[id] = socket
        return socket
    }

    // MARK: Steps

    func stepSoon() {
        guard !isStepDue else { return }
        isStepDue = true
        World.schedule(at: World.now) { [self] in
            isStepDue = false
            step()
        }
    }

    private func step() {
        guard exit == nil, suspension == nil, !machine.isFrozen else { return }
        World.fingerprint.combine(World.now.nanoseconds)
        process.queue(SIM_RUN, a: World.now.nanoseconds)
        process.flush()
        while let (message, payload) = process.next() {
            switch message.kind {
            case SIM_IDLE: return onIdle(until: Instant(nanoseconds: message.a), isDiskBusy: message.b != 0)
            case SIM_EXEC: return end(.restart)
            default: carryOut(message, payload)
            }
        }
        end(nil)
    }

    private func onIdle(until next: Instant, isDiskBusy: Bool) {
        if deadline != next, next.nanoseconds != .max {
            World.schedule(at: next) { [self] in if deadline == next { step() } }
        }
        deadline = next
        if isDiskBusy { onDiskBusy() }
    }

    private func carryOut(_ message: sim_message, _ payload: ArraySlice<UInt8>) {
        let id: UInt64 = message.socket
        switch message.kind {
        case SIM_DATA:
            World.fingerprint.combine(UInt64(payload.count))
            socket(id).send(.data(Array(payload)))
        case SIM_END: socket(id).send(.end)
        case SIM_CONSUMED: socket(id).send(.consumed(message.a))
        case SIM_LISTEN: machine.listeners[message.a] = (self, id)
        case SIM_CONNECT: Network.connect(socket(id), to: message.a)
        case SIM_PAIR: socket(id).pair(with: socket(message.a))
        case SIM_TIMEOUT: if message.a > 0 { socket(id).timeout = .milliseconds(message.a) }
        case SIM_KEEPALIVE: socket(id).keepAlive(every: .seconds(message.a))
        case SIM_CLOSE:
            let closed: Socket? = sockets.removeValue(forKey: id)
            if message.a == 2 { closed?.abort() } else { closed?.close(resets: message.a != 0) }
            machine.listeners = machine.listeners.filter { $0.value.guest !== self || $0.value.socket != id }
        case SIM_REWRITTEN: machine.properties.unreadable_inode = 0
        case SIM_REMOVED: onRemoved(String(decoding: payload, as: UTF8.self))
        case SIM_PRINTED:
            for bytes: ArraySlice<UInt8> in payload.split(separator: UInt8(ascii: "\n")) {
                let line = String(decoding: bytes, as: UTF8.self)
                World.trace("\(machine.name) | \(line)")
                onLine(line)
            }
        default:
            World.fail("a guest on \(machine.name) has sent the unknown message \(message.kind.rawValue)")
        }
    }

    private func end(_ cause: Exit?) {
        let status: Int32 = process.reap()
        let outcome: Exit = cause ?? .code(status >> 8)
        exit = outcome
        leaveMachine()
        for id: UInt64 in sockets.keys.sorted() { sockets[id]?.close() }
        if process.hasTimedOut {
            World.fail("a process on \(machine.name) hangs in real time and was killed:\n  \(lastLines)")
        }
        if cause == nil, status & 0x7F != 0 {
            World.fail(
                "a process on \(machine.name) has crashed with signal \(status & 0x7F):\n  \(lastLines)")
        }
        World.trace("\(machine.name) exits: \(outcome)")
        onExit(outcome)
    }
}
