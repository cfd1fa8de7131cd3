import Automata

/// Writes jute, the format that `JuteReader` reads, into one array that grows to what a connection needs and is used
/// again and again. A frame is written where it will leave from; its length is filled in when it is whole.
struct JuteWriter {
    private(set) var bytes: [UInt8]

    init() { bytes = [] }

    /// Takes the array over, with what is in it; `takeBytes` gives it back.
    init(appendingTo bytes: consuming [UInt8]) { self.bytes = bytes }

    /// What was written, with its memory.
    mutating func takeBytes() -> [UInt8] {
        defer { bytes = [] }
        return bytes
    }

    /// Forgets what was written and keeps the memory.
    mutating func removeAll() { bytes.removeAll(keepingCapacity: true) }

    /// Takes back what was written from there on.
    mutating func takeBack(from start: Int) { bytes.removeSubrange(start...) }

    /// Gives back the memory of an unusually large frame. What was written is to have left.
    mutating func trim(to limit: Int) {
        if bytes.capacity > limit { bytes = [] }
    }

    // MARK: Frames

    /// Whatever `body` writes, behind its length.
    mutating func frame(_ body: (inout JuteWriter) -> Void) {
        let start = bytes.count
        int(0)
        body(&self)
        endFrame(from: start)
    }

    /// A header and whatever `body` writes, behind their length.
    mutating func frame(_ header: ReplyHeader, _ body: (inout JuteWriter) -> Void) {
        let start = bytes.count
        block(20) {
            $0.int(0)
            $0.int(header.xid)
            $0.long(header.zxid)
            $0.int(header.error)
        }
        body(&self)
        endFrame(from: start)
    }

    private mutating func endFrame(from start: Int) {
        let length = UInt32(truncatingIfNeeded: bytes.count - start - 4)
        bytes.withUnsafeMutableBytes {
            $0.storeBytes(of: length.bigEndian, toByteOffset: start, as: UInt32.self)
        }
    }

    // MARK: Values

    mutating func int(_ value: Int32) { bytes.appendBigEndian(value) }

    mutating func long(_ value: Int64) { bytes.appendBigEndian(value) }

    mutating func boolean(_ value: Bool) { bytes.append(value ? 1 : 0) }

    mutating func buffer(_ value: [UInt8]?) {
        guard let value else { return int(-1) }
        int(Int32(truncatingIfNeeded: value.count))
        bytes.append(contentsOf: value)
    }

    mutating func vector<Element>(_ elements: [Element], _ element: (inout JuteWriter, Element) -> Void) {
        int(Int32(truncatingIfNeeded: elements.count))
        for each in elements { element(&self, each) }
    }

    /// What has its form already.
    mutating func append(_ written: some Collection<UInt8>) { bytes.append(contentsOf: written) }

    /// As many numbers at once as make up a record of fixed size: room is looked for once instead of for each.
    mutating func block(_ count: Int, _ fill: (inout JuteBlock) -> Void) {
        withUnsafeTemporaryAllocation(byteCount: count, alignment: 8) { memory in
            var block = JuteBlock(memory: memory)
            fill(&block)
            precondition(block.count == count, "a block of \(count) bytes was filled with \(block.count)")
            bytes.append(contentsOf: UnsafeRawBufferPointer(memory))
        }
    }
}

/// Numbers one after the other in memory that is there for them.
struct JuteBlock {
    fileprivate let memory: UnsafeMutableRawBufferPointer
    fileprivate(set) var count = 0

    mutating func int(_ value: Int32) { store(value) }
    mutating func long(_ value: Int64) { store(value) }

    private mutating func store<Number: FixedWidthInteger>(_ value: Number) {
        memory.storeBytes(of: value.bigEndian, toByteOffset: count, as: Number.self)
        count += MemoryLayout<Number>.size
    }
}
