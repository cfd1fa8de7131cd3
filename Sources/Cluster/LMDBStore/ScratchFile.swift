import CLMDB
import Glibc
import LayeredStore

/// The mapping of a file without a name, which is gone when the mapping is, also after a crash.
final class ScratchFile: ScratchMemory {
    let bytes: UnsafeMutableRawBufferPointer

    /// Nil if the file system cannot make such a file, or if less than `spareBytes` would stay free on it.
    init?(bytes count: Int, in directory: String, spareBytes: Int) {
        let descriptor: Int32 = clmdb_open_unnamed(directory)
        guard descriptor >= 0 else { return nil }
        defer { close(descriptor) }
        var disk = statvfs()
        // On a full disk, a write to a page that is not allocated yet would end the process.
        guard fstatvfs(descriptor, &disk) == 0, disk.f_bavail * disk.f_frsize >= count + spareBytes,
            clmdb_set_room_aside(descriptor, 0, count) == 0, ftruncate(descriptor, count) == 0,
            let start: UnsafeMutableRawPointer = mmap(
                nil, count, PROT_READ | PROT_WRITE, MAP_SHARED, descriptor, 0),
            start != UnsafeMutableRawPointer(bitPattern: -1)
        else { return nil }
        bytes = UnsafeMutableRawBufferPointer(start: start, count: count)
    }

    deinit { munmap(bytes.baseAddress, bytes.count) }
}

extension ScratchSpace {
    /// On the file system of a store. Its directory is renamed when it replaces another store, but the parent stays.
    init(besideStore directory: String) {
        let parent: String = directory.lastIndex(of: "/").map { String(directory[...$0]) } ?? "."
        // A flush asks for twice the size of what it writes.
        self.init { (bytes: Int, total: Int) in ScratchFile(bytes: bytes, in: parent, spareBytes: 3 * total) }
    }
}
