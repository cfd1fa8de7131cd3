import Glibc
import Synchronization

/// Turns a crash inside a store's memory map, or inside LMDB's write transaction, into a message that names the
/// file. Linux reports an unreadable sector or a truncated file as SIGBUS, and the process cannot continue
/// after that. Every other fault goes to the previous handler.
package enum MemoryFaults {
    /// The signal handler reads these fields without a lock.
    final class Registration: @unchecked Sendable {
        /// Zero while the slot is free.
        fileprivate let start: Atomic<UInt> = Atomic(0)
        fileprivate let writer: Atomic<UInt> = Atomic(0)
        fileprivate var length: UInt = 0
        fileprivate let message: UnsafeMutableRawBufferPointer = .allocate(byteCount: 1024, alignment: 1)
        fileprivate var messageBytes: Int = 0
        fileprivate var cachePath: UnsafeMutablePointer<CChar>?

        /// Attributes any fault on this thread to the file while `body` runs.
        func whileWriting<Result>(_ body: () throws -> Result) rethrows -> Result {
            writer.store(pthread_self(), ordering: .relaxed)
            defer { writer.store(0, ordering: .relaxed) }
            return try body()
        }

        func release() { start.store(0, ordering: .releasing) }
    }

    /// A server has at most the active store, a copy, a received checkpoint and the stores that these replaced.
    private static let slots: [Registration] = (0..<16).map { _ in Registration() }
    private static let registering: Mutex<Void> = Mutex(())
    nonisolated(unsafe) private static let previous: UnsafeMutablePointer<sigaction> = .allocate(capacity: 2)

    /// Returns nil if all slots are taken.
    ///
    /// - Parameter cachePath: the file of the `ChecksumCache`, which a fault deletes.
    static func register(_ start: UnsafeRawPointer, length: Int, path: String, cachePath: String?)
        -> Registration?
    {
        let text: String =
            "\nfatal: memory fault in \(path): the file is damaged or truncated, or the disk cannot read it. "
            + "Start the member again: it verifies the store, and repairs it from another member\n"
        return registering.withLock { _ in
            guard let slot = slots.first(where: { $0.start.load(ordering: .acquiring) == 0 }) else {
                return nil
            }
            slot.messageBytes = min(text.utf8.count, slot.message.count)
            slot.message.copyBytes(from: text.utf8.prefix(slot.messageBytes))
            free(slot.cachePath)
            slot.cachePath = cachePath.flatMap { strdup($0) }
            slot.length = UInt(length)
            slot.start.store(UInt(bitPattern: start), ordering: .releasing)
            return slot
        }
    }

    /// Installs the handlers for the whole process. Call this once, before the first store is opened.
    package static func install() {
        _ = slots
        var action: sigaction = sigaction()
        action.sa_flags = SA_SIGINFO | SA_ONSTACK
        action.__sigaction_handler.sa_sigaction = { signal, information, _ in
            MemoryFaults.exitIfInStore(UInt(bitPattern: information?.pointee._sifields._sigfault.si_addr))
            // The instruction runs again and reaches the previous handler. A signal that was sent is sent again.
            sigaction(signal, MemoryFaults.previous + (signal == SIGBUS ? 0 : 1), nil)
            if information?.pointee.si_code ?? 0 <= 0 { raise(signal) }
        }
        sigaction(SIGBUS, &action, previous)
        sigaction(SIGSEGV, &action, previous + 1)
    }

    /// Exits if `address` lies in a store, or if this thread is writing one. It is safe in a signal handler.
    static func exitIfInStore(_ address: UInt) {
        for slot in slots {
            let start: UInt = slot.start.load(ordering: .acquiring)
            guard start != 0,
                address &- start < slot.length || slot.writer.load(ordering: .relaxed) == pthread_self()
            else { continue }
            if let cachePath = slot.cachePath { unlink(cachePath) }
            _ = write(2, slot.message.baseAddress, slot.messageBytes)
            _exit(1)
        }
    }
}
