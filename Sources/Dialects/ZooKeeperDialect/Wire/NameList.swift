/// Names as they leave, one behind the other in one piece of memory: a node may have a million children.
struct NameList: Hashable {
    private(set) var count: Int32 = 0
    /// Each name behind its length.
    private(set) var bytes: [UInt8] = []

    mutating func append(_ name: UnsafeRawBufferPointer) {
        count += 1
        bytes.appendBigEndian(Int32(truncatingIfNeeded: name.count))
        bytes.append(contentsOf: name)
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
