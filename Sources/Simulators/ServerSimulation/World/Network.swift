import Automata
import CSimulatedLibc
import Glibc
import Simulation

/// Opens connections between machines.
@Simulated enum Network {
    static let windowBytes: UInt64 = World.random.element([4 << 10, 64 << 10, 256 << 10])
    private static let latency = Delay(
        least: TimeSpan(nanoseconds: 30_000),
        usual: TimeSpan(nanoseconds: World.random.element([100_000, 1_000_000, 10_000_000])),
        spikesPPM: 2_000, spike: .milliseconds(150))
    private static let loopback: UInt64 = 0x7F00_0001
    private static var connections: UInt64 = 0

    static func arrival() -> Instant { World.now + latency.drawn(from: &World.random) }

    /// A SYN that gets no response is repeated after 1 s, 2 s and so on, as Linux does.
    static func connect(_ socket: Socket, to address: UInt64, backoff: TimeSpan = .seconds(1)) {
        World.schedule(at: arrival()) {
            guard !socket.isClosed else { return }
            let source: Machine = socket.machine
            let isLocal: Bool = address & SIM_UNIX_ADDRESS != 0 || address >> 16 == loopback
            let target: Machine? = isLocal ? source : Machine.all.last { $0.properties.ip == address >> 16 }
            if let target, source.reaches(target), target.reaches(source) {
                return accept(socket, on: target, at: address)
            }
            guard backoff <= .seconds(64) else { return socket.fail(ETIMEDOUT) }
            World.schedule(at: World.now + backoff) { connect(socket, to: address, backoff: backoff * 2) }
        }
    }

    private static func accept(_ socket: Socket, on target: Machine, at address: UInt64) {
        let wildcard: UInt64 = address & SIM_UNIX_ADDRESS == 0 ? address & 0xFFFF : address
        guard let listener = target.listeners[address] ?? target.listeners[wildcard] else {
            return socket.fail(ECONNREFUSED)
        }
        connections += 1
        let origin: UInt64 = socket.machine.properties.ip << 16 | (32_768 + connections % 28_000)
        let accepted: Socket = listener.guest.accept(
            SIM_FIRST_ACCEPTED + connections, on: listener.socket, from: origin)
        socket.pair(with: accepted)
        accepted.send(.connected(as: origin))
    }
}
