import Automata
import CLinux
import Glibc

/// The operating system's files.
public final class SystemFiles: FileSystem {
    public static let shared = SystemFiles()

    private init() {}

    public func create(_ path: String) throws(FileError) -> any OpenFile {
        try SystemFile(path, O_CREAT | O_TRUNC)
    }

    public func open(_ path: String) throws(FileError) -> any OpenFile { try SystemFile(path, 0) }

    public func names(in path: String) throws(FileError) -> [String] {
        guard let stream = opendir(path) else { throw FileError("list", path, errno) }
        defer { closedir(stream) }
        var names: [String] = []
        while let entry = readdir(stream) {
            let name = withUnsafePointer(to: &entry.pointee.d_name) {
                $0.withMemoryRebound(to: CChar.self, capacity: 256) { String(cString: $0) }
            }
            if name != ".", name != ".." { names.append(name) }
        }
        return names.sorted()
    }

    public func rename(_ path: String, to new: String) throws(FileError) {
        guard Glibc.rename(path, new) == 0 else { throw FileError("rename", path, errno) }
    }

    public func remove(_ path: String) throws(FileError) {
        guard unlink(path) == 0 else { throw FileError("remove", path, errno) }
    }

    /// Readable by the owner alone.
    public func makeDirectory(_ path: String) throws(FileError) {
        if mkdir(path, 0o700) == 0 { return try synchronizeDirectory(Self.parent(of: path)) }
        if errno == EEXIST { return }
        let parent = Self.parent(of: path)
        guard errno == ENOENT, parent != path else { throw FileError("create", path, errno) }
        try makeDirectory(parent)
        guard mkdir(path, 0o700) == 0 || errno == EEXIST else { throw FileError("create", path, errno) }
        try synchronizeDirectory(parent)
    }

    public func synchronizeDirectory(_ path: String) throws(FileError) {
        let descriptor = Glibc.open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0 else { throw FileError("open", path, errno) }
        defer { close(descriptor) }
        guard fsync(descriptor) == 0 else { throw FileError("sync", path, errno) }
    }

    static func parent(of path: String) -> String {
        guard let slash = path.lastIndex(of: "/") else { return "." }
        return slash == path.startIndex ? "/" : String(path[..<slash])
    }
}

/// Small durable writes of whole blocks pass by the system's cache where the file system allows that: only then the system
/// can begin one without a thread that waits for it. Large ones are quicker by way of the cache.
///
/// A write that is durable by its flag (RWF_DSYNC) is used on file systems that are known to heed the flag. Others, such as
/// FUSE in direct mode, report success and sync nothing; there a write is followed by a sync.
final class SystemFile: OpenFile {
    /// What no file system and disk asks more of than that offset, length and address are multiples of it.
    static let blockBytes = 4096

    /// A larger write goes through the system's cache, which takes two thirds of the time for 1 MB.
    private static let smallBytes = 16 << 10

    private let descriptor: Int32
    private let path: String
    let sizeAtOpening: Int
    private let heedsDurableWrites: Bool
    private var passesByCache = false
    private var canPassByCache: Bool
    private let contexts: WriteContexts
    /// What writes are begun with; taken for the first.
    private var writing: UInt64?
    /// The length of the write that was begun.
    private var begun = 0
    private var isUnderWay = false

    init(_ path: String, _ flags: Int32, contexts: WriteContexts = .shared) throws(FileError) {
        self.contexts = contexts
        descriptor = Glibc.open(path, O_RDWR | O_CLOEXEC | flags, 0o600)
        self.path = path
        var status = stat()
        let failure = descriptor >= 0 && fstat(descriptor, &status) == 0 ? 0 : errno
        sizeAtOpening = Int(status.st_size)
        heedsDurableWrites = linux_heeds_durable_writes(descriptor) != 0
        canPassByCache = heedsDurableWrites
        guard failure == 0 else { throw FileError("open", path, failure) }
    }

    deinit {
        if let writing, writing != 0 {
            if isUnderWay { linux_writing_close(writing) } else { contexts.giveBack(writing) }
        }
        if descriptor >= 0 { close(descriptor) }
    }

    /// Has what follows pass by the system's cache, where that is possible, or go through it.
    private func passByCache(_ passes: Bool) {
        guard passes != passesByCache, canPassByCache else { return }
        canPassByCache = linux_pass_by_cache(descriptor, passes ? 1 : 0) != 0
        passesByCache = passes && canPassByCache
    }

    private static func mayPassByCache(_ bytes: UnsafeRawBufferPointer, at offset: Int) -> Bool {
        bytes.count <= smallBytes
            && (Int(bitPattern: bytes.baseAddress) | bytes.count | offset) % blockBytes == 0
    }

    func read(into buffer: UnsafeMutableRawBufferPointer, at offset: Int) throws(FileError) {
        passByCache(false)
        var done = 0
        while done < buffer.count {
            let count = pread(
                descriptor, buffer.baseAddress! + done, buffer.count - done, off_t(offset + done))
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { throw FileError("read", path, count == 0 ? EIO : errno) }
            done += count
        }
    }

    func write(_ bytes: UnsafeRawBufferPointer, at offset: Int) throws(FileError) {
        passByCache(false)
        try write(bytes, at: offset, by: pwrite)
    }

    func writeDurably(_ bytes: UnsafeRawBufferPointer, at offset: Int) throws(FileError) {
        guard heedsDurableWrites else {
            try write(bytes, at: offset)
            return try synchronize()
        }
        passByCache(Self.mayPassByCache(bytes, at: offset))
        do {
            try write(bytes, at: offset, by: linux_write_durably)
        } catch  where error.code == .unsupported {
            if passesByCache {
                passByCache(false)
                canPassByCache = false
                return try writeDurably(bytes, at: offset)
            }
            try write(bytes, at: offset)
            try synchronize()
        }
    }

    func beginWriting(_ bytes: UnsafeRawBufferPointer, at offset: Int, ringing bell: Int32) -> Bool {
        // The first write to pass by the cache may have to empty it, and waits for that.
        guard passesByCache, Self.mayPassByCache(bytes, at: offset) else { return false }
        if writing == nil { writing = contexts.take() }
        guard let writing, writing != 0 else { return false }
        begun = bytes.count
        let failure = linux_writing_begin(writing, descriptor, bytes.baseAddress, begun, off_t(offset), bell)
        if failure == 0 { isUnderWay = true }
        return failure == 0
    }

    func endWriting(waits: Bool) throws(FileError) -> WriteProgress {
        guard let writing, writing != 0 else { return .refused }
        var outcome: Int64 = 0
        switch linux_writing_ended(writing, waits ? 1 : 0, &outcome) {
        case 0: return .underWay
        case 1: isUnderWay = false
        default:
            // The system does not say what became of the write. It is over when this returns, and none is begun any more.
            linux_writing_close(writing)
            self.writing = 0
            return .refused
        }
        if outcome == begun { return .durable }
        // Of a part `writeDurably` finds out why it was no more.
        guard outcome < 0 else { return .refused }
        switch Int32(-outcome) {
        case EAGAIN, EINTR, EINVAL, EOPNOTSUPP, ENOSPC, EDQUOT: return .refused
        case let number: throw FileError("write", path, number)
        }
    }

    private func write(
        _ bytes: UnsafeRawBufferPointer, at offset: Int,
        by call: (Int32, UnsafeRawPointer?, Int, off_t) -> Int
    ) throws(FileError) {
        var done = 0
        while done < bytes.count {
            let written = call(
                descriptor, bytes.baseAddress! + done, bytes.count - done, off_t(offset + done))
            guard written > 0 else {
                if written < 0, errno == EINTR { continue }
                throw FileError("write", path, written == 0 ? ENOSPC : errno)
            }
            done += written
        }
    }

    func reserve(_ range: Range<Int>) throws(FileError) {
        while linux_reserve(descriptor, off_t(range.lowerBound), off_t(range.count)) != 0 {
            guard errno == EINTR else { throw FileError("reserve disk space for", path, errno) }
        }
    }

    func synchronize() throws(FileError) {
        while fdatasync(descriptor) != 0 {
            guard errno == EINTR else { throw FileError("sync", path, errno) }
        }
        // A write that passes by the cache would have to empty it first.
        if canPassByCache { linux_forget_pages(descriptor) }
    }
}

extension FileError {
    /// What the operating system answered to a call.
    init(_ call: String, _ path: String, _ number: Int32) {
        let code: Code =
            switch number {
            case ENOSPC, EDQUOT, EFBIG: .noRoom
            case ENOENT: .missing
            case EOPNOTSUPP, ENOSYS, EINVAL: .unsupported
            default: .failed
            }
        self.init(
            code,
            "\(call) \(path): \(String(cString: strerror(number)))\(String(cString: linux_advice(number)))")
    }

    var asLogError: WriteAheadLogError { WriteAheadLogError(code == .noRoom ? .full : .failed, message) }
}
