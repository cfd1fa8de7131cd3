import Automata
import CZlib
import FileAccess
import Glibc

/// Why the data of an Apache ZooKeeper are not taken over.
package struct ApacheDataError: Error, CustomStringConvertible {
    package let description: String

    init(_ description: String) { self.description = description }
}

/// A snapshot or a transaction log of Apache's server: `snapshot.ZXID`, `snapshot.ZXID.gz`, `log.ZXID`.
struct ApacheFile {
    let path: String
    /// Of a snapshot the last transaction that it surely holds, of a log its first.
    let zxid: Int64

    /// Those of one kind, oldest first. The folder is a `dataDir`, or the `version-2` in it.
    static func all(_ kind: String, in directory: String) throws -> [ApacheFile] {
        let folder = Self.folder(of: directory)
        let names: [String]
        do throws(FileFailure) { names = try LocalFile.names(in: folder) } catch {
            throw ApacheDataError("cannot read \(folder): \(error.reason)")
        }
        var files: [ApacheFile] = []
        for name in names {
            let parts = name.split(separator: ".")
            guard parts.count == 2 || parts.count == 3 && ["gz", "snappy"].contains(parts[2]),
                parts[0] == kind,
                let zxid = Int64(parts[1], radix: 16), zxid.isZxid
            else { continue }
            files.append(ApacheFile(path: "\(folder)/\(name)", zxid: zxid))
        }
        return files.sorted { ($0.zxid, $0.path) < ($1.zxid, $1.path) }
    }

    static func folder(of directory: String) -> String {
        access("\(directory)/version-2", F_OK) == 0 ? "\(directory)/version-2" : directory
    }

    /// A third of the machine's memory. The import holds a whole file in memory beside the tree that it
    /// decodes, and gzip can expand a file a thousandfold.
    static var sizeLimit: Int { sysconf(Int32(_SC_PHYS_PAGES)) / 3 * sysconf(Int32(_SC_PAGESIZE)) }

    /// zlib hands on as it is what is not compressed.
    static func contents(of path: String, limit: Int = sizeLimit) throws -> [UInt8] {
        guard !path.hasSuffix(".snappy") else {
            throw ApacheDataError(
                "\(path) is compressed with Snappy, which is not supported: start ZooKeeper once "
                    + "without snapshot.compression.method")
        }
        guard let file = gzopen(path, "rbe") else {
            throw ApacheDataError("cannot read \(path): \(String(cString: strerror(errno)))")
        }
        defer { gzclose(file) }
        var bytes: [UInt8] = []
        let piece = UnsafeMutableBufferPointer<UInt8>.allocate(capacity: 64 << 10)
        defer { piece.deallocate() }
        while case let count = Int(gzread(file, piece.baseAddress, UInt32(piece.count))), count != 0 {
            guard count > 0 else { throw ApacheDataError("cannot read \(path) to the end") }
            guard bytes.count + count <= limit else {
                throw ApacheDataError(
                    "\(path) is larger than the import's memory limit of \(limit) bytes when uncompressed: "
                        + "run the import on a machine with more memory")
            }
            bytes += UnsafeBufferPointer(rebasing: piece[..<count])
        }
        return bytes
    }

    /// Adler-32, as both kinds of file have it.
    static func checksum(_ bytes: UnsafeRawBufferPointer, after earlier: Int64 = 1) -> Int64 {
        Int64(adler32_z(UInt(earlier), bytes.baseAddress?.assumingMemoryBound(to: UInt8.self), bytes.count))
    }
}

extension JuteReader {
    /// Four letters, the version 2, and a number that nobody uses.
    mutating func header(_ letters: String) throws {
        guard skip(Array(letters.utf8)), try int() == 2 else { throw RequestFault.malformed }
        _ = try long()
    }

    /// A zxid or a time, in the range with which the tree reckons.
    mutating func moment() throws -> Int64 {
        let number = try long()
        guard number.isZxid else { throw RequestFault.malformed }
        return number
    }
}

extension Int64 {
    /// Apache's server writes -1 for none.
    var isZxid: Bool { (-1..<1 << 59).contains(self) }
}
