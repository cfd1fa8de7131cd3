import CLMDB
import Coordination
import Glibc
import LayeredStore
import Synchronization

/// One open data file with its tables and its pool of views. It closes when the store and all views have let go of it.
final class Environment: @unchecked Sendable {
    let handle: OpaquePointer
    private(set) var tables: [MDB_dbi]
    /// The table of long keys.
    let long: MDB_dbi
    let descriptor: Int32
    let pageBytes: Int
    private let memoryBytes: Int
    private let mapBytes: Int
    let pointFile: PointFile
    let integrity: StoreIntegrity
    private let faults: MemoryFaults.Registration?
    private let pool = Mutex<[ReadView]>([])

    private static let dataBytesInMemory = 1 << 40
    private static let fewestDataBytesInMemory = 64 << 20
    private static let readers: UInt32 = 4096
    /// A line of the cache for each reader, and a page for the head.
    private static let lockFileBytes = Int(readers) * 64 + 4096
    static let longName = "long"
    /// The tables in order, then the table of long keys.
    static let treeNames: [String] = names.map(\.name)
    static let longTree: Int = StoreTable.allCases.count

    /// Opens the store in `directory` at its point, which is to be held before anything is written.
    init(_ directory: String, _ options: LMDBStore.Options) throws {
        pointFile = try PointFile(in: directory, create: false)
        if options.synchronises { try pointFile.settle(options.sync) }
        let data = "\(directory)/\(StoreDirectory.dataName)"
        guard var point = pointFile.point else {
            throw StoreError(.damaged, "\(directory)/\(PointFile.name) is damaged")
        }
        if options.ignoresChecksums { point.digest = nil }
        try Self.restore(point, in: data)
        let handle: OpaquePointer = try Self.open(data, mapBytes: options.mapBytes)
        var information: MDB_envinfo = MDB_envinfo()
        mdb_env_info(handle, &information)
        let opened: (integrity: StoreIntegrity, databases: [MDB_dbi?])
        let cache: ChecksumCache? = options.checksumCacheFromBytes.map {
            ChecksumCache(directory: directory, leastStoreBytes: $0)
        }
        do {
            opened = try Self.verify(
                point, in: handle, path: data, mapBytes: information.me_mapsize, cache: cache)
        } catch {
            mdb_env_close(handle)
            throw error
        }
        self.handle = handle
        tables = opened.databases.dropLast().compactMap { $0 }
        long = opened.databases[opened.databases.count - 1]!
        integrity = opened.integrity
        descriptor = opened.integrity.descriptor
        pageBytes = point.meta.pageBytes
        faults = MemoryFaults.register(
            opened.integrity.mapped.start, length: information.me_mapsize, path: data,
            cachePath: cache?.checksumsPath)
        (memoryBytes, mapBytes) = (options.memoryBytes, information.me_mapsize)
        mdb_env_set_assert(handle) { _, _ in MemoryFaults.exitIfInStore(0) }
        integrity.compareSize(toMemory: memoryBytes, mapBytes: mapBytes)
    }

    deinit {
        pool.withLock { $0.removeAll() }
        faults?.release()
        mdb_env_close(handle)
    }

    /// Verifies the store, and only then lets LMDB look for the tables in it.
    private static func verify(
        _ point: DurablePoint, in handle: OpaquePointer, path: String, mapBytes: Int, cache: ChecksumCache?
    ) throws -> (integrity: StoreIntegrity, databases: [MDB_dbi?]) {
        var file: Int32 = -1
        mdb_env_get_fd(handle, &file)
        let checksums: PageChecksums = try PageChecksums(pageBytes: point.meta.pageBytes, mapBytes: mapBytes)
        let (index, snapshot): (PageIndex, TreeSnapshot) = try StoreIntegrity.verify(
            point, path: path, descriptor: file, checksums: checksums, cache: cache)
        let databases: [MDB_dbi?] = try openDatabases(handle)
        let mapped: MappedPages? = try inTransaction(handle, MDB_RDONLY) {
            MappedPages(in: $0, pageBytes: checksums.pageBytes, lastPage: snapshot.lastPage)
        }
        guard let mapped else { throw StoreError(.failed, "cannot locate the memory map of \(path)") }
        let integrity: StoreIntegrity = StoreIntegrity(
            path: path, descriptor: file, checksums: checksums, mapped: mapped, index: index,
            snapshot: snapshot, cache: cache)
        return (integrity, databases)
    }

    /// Makes an empty store in `directory`, durable unless told otherwise.
    static func create(in directory: String, _ options: LMDBStore.Options) throws {
        let data = "\(directory)/\(StoreDirectory.dataName)"
        let handle = try open(data, mapBytes: nil)
        do {
            _ = try makeDatabases(handle)
        } catch {
            mdb_env_close(handle)
            throw error
        }
        mdb_env_close(handle)
        try writeFirstPoint(in: directory, options)
    }

    /// Declares what a data file holds that nobody uses to be its point.
    private static func writeFirstPoint(in directory: String, _ options: LMDBStore.Options) throws {
        let data = "\(directory)/\(StoreDirectory.dataName)"
        let file = Glibc.open(data, O_RDWR | O_CLOEXEC)
        guard file >= 0 else { throw StoreError(system: "opening", data) }
        defer { close(file) }
        if options.synchronises, options.sync(file) != 0 { throw StoreError(system: "syncing", data) }
        let pageBytes = Int(getpagesize())
        let metas = try [0, 1].compactMap {
            MetaPage(try read(file, MetaPage.bytes, at: $0 * pageBytes, data))
        }
        guard let meta = metas.max(by: { $0.transaction < $1.transaction }) else {
            throw StoreError(.damaged, "\(data) has no meta page")
        }
        let checksums: PageChecksums = try PageChecksums(
            pageBytes: pageBytes, mapBytes: Int(meta.lastPage + 1) * pageBytes)
        var index: PageIndex = PageIndex(path: data, descriptor: file, checksums: checksums)
        let digest: UInt64 = try index.advance(to: meta).digest
        try PointFile(in: directory, create: true)
            .write(meta, dataBytes: try Self.dataBytes(file, meta), digest: digest, options)
    }

    /// The library maps its table of readers from a file with holes, and on a full disk the first write to a hole ends
    /// the process by a signal. So the file gets its room beforehand.
    private static func makeLockFile(_ path: String) throws {
        // Nobody else has the store, so what the file says of readers is of no use.
        unlink(path)
        let file = Glibc.open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard file >= 0 else { throw StoreError(system: "creating", path) }
        defer { close(file) }
        while clmdb_set_room_aside(file, 0, off_t(lockFileBytes)) != 0 {
            switch errno {
            case EINTR: continue
            case EOPNOTSUPP, ENOSYS: return
            default: throw StoreError(system: "reserving disk space for", path)
            }
        }
    }

    private static func open(_ data: String, mapBytes: Int?) throws -> OpaquePointer {
        try makeLockFile(data + "-lock")
        // LMDB keeps the file open. Without a name, nothing else can change the table of readers in it.
        defer { unlink(data + "-lock") }
        // Address space costs nothing, so there is plenty, unless the process may not have it.
        var size = mapBytes ?? dataBytesInMemory
        while true {
            var environment: OpaquePointer?
            try check(mdb_env_create(&environment), "creating the LMDB environment")
            mdb_env_set_maxdbs(environment, UInt32(StoreTable.allCases.count + 1))
            mdb_env_set_maxreaders(environment, readers)
            mdb_env_set_mapsize(environment, size)
            let flags = UInt32(MDB_NOSUBDIR | MDB_NOTLS | MDB_NOSYNC)
            let code = mdb_env_open(environment, data, flags, 0o600)
            if code == MDB_SUCCESS, let environment { return environment }
            mdb_env_close(environment)
            guard code == ENOMEM, size / 2 >= fewestDataBytesInMemory else {
                throw StoreError(lmdb: code, "opening \(data)")
            }
            size /= 2
        }
    }

    /// Tables that a store made by an earlier version may lack: the last ones.
    private static let laterTables: Set<StoreTable> = [.family]

    private static var names: [(name: String, mayLack: Bool)] {
        StoreTable.allCases.map { ("\($0)", laterTables.contains($0)) } + [(longName, false)]
    }

    /// Of the tables in order, and that of long keys; nil where an earlier version has made none.
    private static func openDatabases(_ handle: OpaquePointer) throws -> [MDB_dbi?] {
        try inTransaction(handle, MDB_RDONLY) { transaction in
            try names.map { name, mayLack in
                var database: MDB_dbi = 0
                let code = mdb_dbi_open(transaction, name, 0, &database)
                if code == MDB_NOTFOUND {
                    if mayLack { return nil }
                    throw StoreError(.damaged, "the table \(name) is missing")
                }
                try check(code, "opening the table \(name)")
                return database
            }
        }
    }

    private static func makeDatabases(_ handle: OpaquePointer) throws -> [MDB_dbi] {
        try inTransaction(handle, 0) { transaction in
            try names.map { name, _ in
                var database: MDB_dbi = 0
                try check(
                    mdb_dbi_open(transaction, name, UInt32(MDB_CREATE), &database),
                    "creating the table \(name)"
                )
                return database
            }
        }
    }

    private static func inTransaction<R>(
        _ handle: OpaquePointer, _ flags: Int32, _ body: (OpaquePointer?) throws -> R
    ) throws -> R {
        var transaction: OpaquePointer?
        try check(mdb_txn_begin(handle, nil, UInt32(flags), &transaction), "opening the tables")
        do {
            let result = try body(transaction)
            // Also when nothing was written: only a commit lets others use the tables.
            let ended = transaction
            transaction = nil
            try check(mdb_txn_commit(ended), "opening the tables")
            return result
        } catch {
            if let transaction { mdb_txn_abort(transaction) }
            throw error
        }
    }

    func makeLaterTables() throws {
        guard tables.count < StoreTable.allCases.count else { return }
        tables = try Self.makeDatabases(handle).dropLast()
        try publishCommit()
    }

    // MARK: Writing

    /// Runs a write transaction. LMDB trusts the meta page, so that is verified first.
    func write(_ body: () throws -> Void) throws {
        do {
            let latest: MetaPage = try integrity.readable().meta
            // The first eight bytes are the page number, which a restart does not preserve.
            guard try meta(of: latest.transaction).content.dropFirst(8) == latest.content.dropFirst(8) else {
                throw StoreError(checksumOf: Int(latest.transaction % 2), in: integrity.path)
            }
            if let faults { try faults.whileWriting(body) } else { try body() }
        } catch let error as StoreError where error.code == .damaged {
            throw integrity.record(error)
        }
    }

    /// Gives the pages of the commit that has just ended their checksums, and shows it to readers.
    func publishCommit() throws {
        do {
            let view: ReadView = try takeView()
            defer { giveBack(view) }
            // LMDB does not count a transaction that changed nothing.
            guard view.number != integrity.latest.meta.transaction else { return }
            try integrity.publish(try meta(of: view.number))
            integrity.compareSize(toMemory: memoryBytes, mapBytes: mapBytes)
        } catch let error as StoreError {
            // A second commit could reuse pages that readers of the published one still need.
            throw integrity.record(error)
        }
    }

    private func meta(of transaction: UInt64) throws -> MetaPage {
        let page: Int = Int(transaction % 2)
        let bytes: [UInt8]? = try? Self.read(descriptor, MetaPage.bytes, at: page * pageBytes, integrity.path)
        guard let meta = bytes.flatMap({ MetaPage($0) }), meta.transaction == transaction else {
            throw StoreError(checksumOf: page, in: integrity.path)
        }
        return meta
    }

    // MARK: Views

    func takeView() throws -> ReadView {
        let view = pool.withLock { $0.popLast() } ?? ReadView(self)
        try view.begin()
        return view
    }

    func giveBack(_ view: ReadView) {
        view.end()
        pool.withLock { $0.append(view) }
    }

    // MARK: The point

    /// Makes the file be as it was at the point.
    private static func restore(_ point: DurablePoint, in data: String) throws {
        let file = Glibc.open(data, O_RDWR | O_CLOEXEC)
        guard file >= 0 else { throw StoreError(system: "opening", data) }
        defer { close(file) }
        var status = stat()
        guard fstat(file, &status) == 0 else { throw StoreError(system: "reading", data) }
        guard UInt64(status.st_size) >= point.dataBytes, point.meta.pageBytes == getpagesize() else {
            throw StoreError(.damaged, "\(data) is truncated")
        }
        for page in [UInt64(0), 1] {
            let bytes = point.meta.asPage(page)
            let offset = off_t(page) * off_t(point.meta.pageBytes)
            guard pwrite(file, bytes, bytes.count, offset) == bytes.count else {
                throw StoreError(system: "writing", data)
            }
        }
        // What lies behind belongs to transactions that are forgotten.
        if UInt64(status.st_size) > point.dataBytes { ftruncate(file, off_t(point.dataBytes)) }
    }

    /// What a restart finds, before anything else is written.
    func holdPoint() throws -> HeldView {
        let view = try holdLatest()
        guard view.number == pointFile.point?.meta.transaction else {
            throw StoreError(.damaged, "cannot open the store at its last flush")
        }
        return view
    }

    /// The latest committed state. Must not be called while a transaction is being committed.
    func holdLatest() throws -> HeldView {
        let view = try takeView()
        do {
            let snapshot: TreeSnapshot = try integrity.readable()
            return HeldView(self, view, snapshot, dataBytes: try Self.dataBytes(descriptor, snapshot.meta))
        } catch {
            giveBack(view)
            throw error
        }
    }

    func synchronize(_ options: LMDBStore.Options) throws {
        if options.synchronises, options.sync(descriptor) != 0 {
            throw StoreError(system: "syncing", StoreDirectory.dataName)
        }
    }

    /// How long the file is as far as `meta` uses it. It may end earlier when the last pages are free ones.
    private static func dataBytes(_ file: Int32, _ meta: MetaPage) throws -> UInt64 {
        var status = stat()
        guard fstat(file, &status) == 0 else { throw StoreError(system: "reading", StoreDirectory.dataName) }
        return min(UInt64(status.st_size), (meta.lastPage + 1) * UInt64(meta.pageBytes))
    }

    private static func read(_ file: Int32, _ count: Int, at offset: Int, _ path: String) throws -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: count)
        guard pread(file, &bytes, count, off_t(offset)) == count else {
            throw StoreError(system: "reading", path)
        }
        return bytes
    }

    // MARK: Size

    /// Bytes up to the last page in use.
    var usedBytes: Int { (integrity.latest.lastPage + 1) * pageBytes }

    func size() -> DataFileSize {
        var size = DataFileSize()
        (size.file, size.point) = (usedBytes, Int(pointFile.dataBytes.load(ordering: .relaxed)))
        size.inUse = (2 + integrity.latest.pagesInUse) * pageBytes
        return size
    }
}
