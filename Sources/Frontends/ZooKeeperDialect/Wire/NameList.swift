/// Names as they leave, one behind the other in one piece of memory: a node may have a million children.
struct NameList: Hashable {
    private(set) var count: Int32 = 0
    /// It grows by blocks of zeros, because an append to an array costs several times as much as the copy of a name.
    private var storage: [UInt8] = []
    private var byteCount: Int = 0

    private static let block = [UInt8](repeating: 0, count: 256)

    /// Each name behind its length.
    var bytes: ArraySlice<UInt8> { storage[..<byteCount] }

    mutating func append(_ name: UnsafeRawBufferPointer) {
        count += 1
        let start: Int = byteCount
        byteCount += 4 + name.count
        while storage.count < byteCount { storage += Self.block }
        storage.withUnsafeMutableBytes { (memory: UnsafeMutableRawBufferPointer) in
            memory.storeBytes(
                of: Int32(truncatingIfNeeded: name.count).bigEndian, toByteOffset: start, as: Int32.self)
            UnsafeMutableRawBufferPointer(rebasing: memory[(start + 4)...]).copyMemory(from: name)
        }
    }
}

extension NameList {
    init(_ names: [[UInt8]]) {
        for name in names { name.withUnsafeBytes { append($0) } }
    }
}

extension JuteWriter {
    mutating func names(_ names: NameList) {
        int(names.count)
        append(names.bytes)
    }
}
