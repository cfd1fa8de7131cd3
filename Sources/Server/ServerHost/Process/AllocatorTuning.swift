import CJemalloc
import Glibc
import Listening
import Runtime

/// A small server returns freed memory to the kernel at once. A large store frees up to 160 MiB with each flush and needs
/// it again within seconds, and those page faults would take a tenth of the CPU time.
enum AllocatorTuning {
    private static let largeStoreBytes: Int = 256 << 20
    /// With less memory, the pages are of more use to the kernel's cache.
    private static let leastMemoryBytes: Int = 4 << 30
    /// This is jemalloc's own default.
    private static let decayMilliseconds: Int = 10_000

    /// Returns when the store is large or the task is cancelled. An operator's `MALLOC_CONF` takes precedence.
    static func follow(_ server: Server) async {
        guard getenv("MALLOC_CONF") == nil else { return }
        while server.status.storeBytesInUse < largeStoreBytes {
            do { try await Task.sleep(for: .seconds(5)) } catch { return }
        }
        if ProcessResources.memoryBytes >= leastMemoryBytes { jemalloc_keep_freed_pages(decayMilliseconds) }
    }
}
