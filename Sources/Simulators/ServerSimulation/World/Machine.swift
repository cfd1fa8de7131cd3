import Automata
import CSimulatedLibc
import FoundationEssentials
import Glibc

/// A simulated computer: an address, a directory of real files, and the processes that run on it.
///
/// Its address is in 127.0.1.0/24, so that a process which failed to load the simulated libc could reach nothing but loopback.
@Simulated final class Machine {
    private(set) static var all: [Machine] = []
    private static var lastAddress: UInt64 = 0x7F00_0100

    /// Also the name of its directory, in which its processes start.
    let name: String
    var properties = sim_machine() {
        didSet { for guest: Guest in guests { guest.sendMachine() } }
    }
    var guests: [Guest] = []
    var listeners: [UInt64: (guest: Guest, socket: UInt64)] = [:]
    var hasPower: Bool = true
    /// Its processes do not run, but its kernel still accepts connections and data.
    var isFrozen: Bool = false {
        didSet { for guest: Guest in guests { guest.stepSoon() } }
    }
    /// The machines to which its packets are dropped, once for each fault that does so.
    var cutOff: [Machine] = []
    /// Added to the latency of its packets to other machines that also have one.
    var extraLatency: TimeSpan = .zero

    init(_ name: String) {
        self.name = name
        properties.ip = Self.newAddress()
        properties.cores = World.random.element([2, 2, 4])
        properties.window_bytes = Network.windowBytes
        properties.sync_nanoseconds = World.random.element([200_000, 2_000_000, 20_000_000])
        properties.has_durable_writes = !World.oneIn(4)
        properties.generation = 1
        mkdir(name, 0o700)
        Self.all.append(self)
    }

    static func newAddress() -> UInt64 {
        lastAddress += 1
        return lastAddress
    }

    var host: String { "127.0.1.\(properties.ip & 0xFF)" }

    func reaches(_ other: Machine) -> Bool { other.hasPower && !cutOff.contains { $0 === other } }

    func losePower() {
        hasPower = false
        for guest: Guest in guests { guest.kill() }
    }

    func path(_ file: String) -> String { name + "/" + file }

    func names(in directory: String) -> [String] {
        ((try? FileManager.default.contentsOfDirectory(atPath: path(directory))) ?? []).sorted()
    }

    func remove(_ file: String) { try? FileManager.default.removeItem(atPath: path(file)) }

    func move(_ file: String, to target: String) {
        remove(target)
        do { try FileManager.default.moveItem(atPath: path(file), toPath: path(target)) } catch {
            World.fail("cannot move \(path(file)): \(error)")
        }
    }

    /// No guest runs meanwhile, so this is an atomic snapshot.
    func copy(_ file: String, to target: String) {
        remove(target)
        do { try FileManager.default.copyItem(atPath: path(file), toPath: path(target)) } catch {
            World.fail("cannot copy \(path(file)): \(error)")
        }
    }
}
