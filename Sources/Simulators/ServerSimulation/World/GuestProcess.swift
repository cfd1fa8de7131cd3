import CLinux
import CSimulatedLibc
import FileAccess
import Glibc

/// The real process of a guest, and the pipes to its simulated libc.
@Simulated final class GuestProcess {
    /// Real time in which that many reads must end. Only a guest that spins, or waits in the real kernel, takes so long.
    private static let limit: (seconds: UInt32, reads: Int) = (180, 1000)
    private static var reads: Int = 0
    private static let chunk = UnsafeMutableRawBufferPointer.allocate(byteCount: 1 << 16, alignment: 8)

    private(set) var hasTimedOut: Bool = false
    private let id: pid_t
    private let (input, output): (Int32, Int32)
    private var unsent: [UInt8] = []
    private var received: ArraySlice<UInt8> = []

    init(_ arguments: [String], in directory: String, log: String) {
        var (inward, outward): ([Int32], [Int32]) = ([0, 0], [0, 0])
        guard linux_pipe(&inward) == 0, linux_pipe(&outward) == 0 else { World.fail("cannot create a pipe") }
        (input, output) = (inward[1], outward[0])
        defer { for end: Int32 in [inward[0], outward[1]] { close(end) } }
        // The TLS libraries would otherwise use the CPU's random numbers and its cycle counter.
        var environment: [String] = [
            "LD_PRELOAD=\(RunDirectory.library)", "OPENSSL_ia32cap=~0x4000000000000010", "TZ=UTC",
            "TMPDIR=.",
            "SWIFT_BACKTRACE=enable=no", "SWIFT_DETERMINISTIC_HASHING=1",
        ]
        environment += Subprocess.inherited(["LLVM_PROFILE_FILE"]) + World.settings.environment
        do {
            id = try Subprocess.start(
                arguments, environment: environment, in: directory, log: log,
                descriptors: [(inward[0], SIM_INPUT_PIPE), (outward[1], SIM_OUTPUT_PIPE)])
        } catch {
            World.fail("\(error)")
        }
    }

    func queue(_ kind: sim_kind, socket: UInt64 = 0, a: UInt64 = 0, b: UInt64 = 0, payload: [UInt8] = []) {
        let message = sim_message(kind: kind, length: UInt32(payload.count), socket: socket, a: a, b: b)
        withUnsafeBytes(of: message) { unsent += $0 }
        unsent += payload
    }

    /// If the process has ended, `next` shows that.
    func flush() {
        try? LocalFile.write(unsent, to: input, named: "the guest")
        unsent.removeAll(keepingCapacity: true)
    }

    /// Nil once the process has ended.
    func next() -> (message: sim_message, payload: ArraySlice<UInt8>)? {
        guard let header: ArraySlice<UInt8> = take(MemoryLayout<sim_message>.size) else { return nil }
        let message: sim_message = header.withUnsafeBytes { $0.loadUnaligned(as: sim_message.self) }
        return take(Int(message.length)).map { (message, $0) }
    }

    /// Returns the wait status.
    func reap() -> Int32 {
        for end: Int32 in [input, output] { close(end) }
        var status: Int32 = 0
        waitpid(id, &status, 0)
        return status
    }

    private func take(_ count: Int) -> ArraySlice<UInt8>? {
        while received.count < count {
            if Self.reads.isMultiple(of: Self.limit.reads) { sim_interrupt_after(Self.limit.seconds) }
            Self.reads += 1
            let size: Int = read(output, Self.chunk.baseAddress, Self.chunk.count)
            if size < 0 {
                hasTimedOut = true
                kill(id, SIGKILL)
            }
            guard size > 0 else { return nil }
            received = (Array(received) + UnsafeRawBufferPointer(rebasing: Self.chunk[..<size]))[...]
        }
        defer { received = received.dropFirst(count) }
        return received.prefix(count)
    }
}
