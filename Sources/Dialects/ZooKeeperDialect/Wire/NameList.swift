/// Names as they leave, one behind the other in one piece of memory: a node may have a million children.
struct NameList: Hashable {
    private(set) var count: Int32 = 0
    /// Each name behind its length.
    private(set) var bytes: [UInt8] = []

    mutating func append(_ name: UnsafeRawBufferPointer) {
        count += 1
        // To append costs more than to copy a name, so room is made once for both parts.
        let start = bytes.count
        bytes.append(contentsOf: repeatElement(0, count: 4 + name.count))
        bytes.withUnsafeMutableBytes { bytes in
            bytes.storeBytes(
                of: Int32(truncatingIfNeeded: name.count).bigEndian, toByteOffset: start, as: Int32.self)
            UnsafeMutableRawBufferPointer(rebasing: bytes[(start + 4)...]).copyMemory(from: name)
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
