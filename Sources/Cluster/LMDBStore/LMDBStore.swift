import CLinux
import Coordination
import Glibc
import LayeredStore

/// Layered stores whose data file is LMDB's, a memory-mapped B+tree.
///
/// LMDB has no checksums. `StoreIntegrity` keeps one for each page, and every read verifies the pages that it uses.
public enum LMDBStore {
    public struct Options: Sendable {
        /// Off only for tests and `--unsafe-no-fsync`.
        public var synchronises = true
        /// Makes what was written to a file durable; returns 0, or -1 with `errno` set. Tests bring one that fails,
        /// or that notes what it was asked for.
        public var sync: @Sendable (_ descriptor: Int32) -> Int32 = { fdatasync($0) }
        /// Hands a file's changed pages to the disk; returns like `sync`.
        public var writeBack: @Sendable (_ descriptor: Int32) -> Int32 = { linux_write_back($0) }
        /// How large the data file may become. nil: as large as the process has addresses for, up to 1 TiB.
        public var mapBytes: Int?
        /// Opens a store that does not match the checksum of its last flush, to salvage its data.
        package var ignoresChecksums: Bool = false
        /// A store of at least this size keeps its checksums in a file, and opens without reading every page. Nil
        /// verifies the whole store when it is opened.
        package var checksumCacheFromBytes: Int?
        /// The memory that the process may use. A larger data file is read with `ReadAhead`.
        package var memoryBytes: Int = .max
        public var layers = LayeredStore.Options()
        public init() {}
    }

    /// Opens the store in `directory` as it was last synchronised, or makes an empty one.
    public static func open(_ directory: String, options: Options = Options()) throws -> LayeredStore {
        try StoreDirectory.settle(directory, synchronises: options.synchronises)
        if !StoreDirectory.exists(directory) {
            let fresh = try StoreDirectory.makeFresh(directory)
            do {
                try Environment.create(in: fresh, options)
                try StoreDirectory.replace(directory)
            } catch {
                StoreDirectory.remove(fresh)
                throw error
            }
        }
        let environment = try Environment(directory, options)
        let point = try environment.holdPoint()
        try environment.makeLaterTables()
        var layers: LayeredStore.Options = options.layers
        layers.scratch = layers.scratch ?? ScratchSpace(besideStore: directory)
        return LayeredStore(LMDBFile(environment, options), at: point, options: layers)
    }
}
