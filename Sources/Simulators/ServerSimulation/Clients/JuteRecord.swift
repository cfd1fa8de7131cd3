import Automata

/// The bytes of a ZooKeeper request or response. Writing appends to them, and reading consumes them.
struct JuteRecord {
    private(set) var bytes: ArraySlice<UInt8>

    init(_ bytes: [UInt8] = []) { self.bytes = bytes[...] }

    init(path: String) { self = JuteRecord().text(path) }

    func int(_ number: Int32) -> Self { raw(withUnsafeBytes(of: number.bigEndian) { Array($0) }) }
    func long(_ number: UInt64) -> Self { raw(withUnsafeBytes(of: number.bigEndian) { Array($0) }) }
    func flag(_ isSet: Bool) -> Self { raw([isSet ? 1 : 0]) }
    func buffer(_ contents: some Collection<UInt8>) -> Self { int(Int32(contents.count)).raw(contents) }
    func text(_ text: String) -> Self { buffer(text.utf8) }
    func raw(_ more: some Collection<UInt8>) -> Self { JuteRecord(Array(bytes) + more) }
    func openACL() -> Self { int(1).int(31).text("world").text("anyone") }

    @discardableResult
    mutating func take(_ count: Int) -> ArraySlice<UInt8> {
        defer { bytes = bytes.dropFirst(count) }
        return bytes.prefix(count)
    }

    mutating func readInt() -> Int32 { Int32(truncatingIfNeeded: take(4).bigEndianNumber) }
    mutating func readLong() -> UInt64 { take(8).bigEndianNumber }
    mutating func readBuffer() -> ArraySlice<UInt8> { take(max(0, Int(readInt()))) }

    mutating func readStat() -> (czxid: UInt64, version: Int32, ephemeralOwner: UInt64) {
        let czxid: UInt64 = readLong()
        take(24)
        let version: Int32 = readInt()
        take(8)
        return (czxid, version, readLong())
    }
}
