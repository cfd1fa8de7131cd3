import Automata

/// Reads jute, ZooKeeper's record format: numbers with the most significant byte first, strings and lists behind their
/// length, no tags. Null has the length -1. A length that the bytes cannot fill is refused before anything is allocated
/// for it.
typealias JuteReader = ByteReader<RequestFault>

extension JuteReader {
    mutating func int() throws(RequestFault) -> Int32 { try bigEndian() }

    mutating func long() throws(RequestFault) -> Int64 { try bigEndian() }

    /// Any byte but 0 is true.
    mutating func boolean() throws(RequestFault) -> Bool { try byte() != 0 }

    /// A buffer or a text; nil is null, which is not the same as no bytes. Any other negative length is refused.
    mutating func buffer() throws(RequestFault) -> [UInt8]? {
        let length = try int()
        guard length >= 0 else {
            guard length == -1 else { throw .malformed }
            return nil
        }
        return try string(of: UInt64(length))
    }

    /// A text without which there is no request: a path.
    mutating func path() throws(RequestFault) -> [UInt8] {
        guard let path = try buffer() else { throw .malformed }
        return path
    }

    /// A version that a node is to have. -1 is any.
    mutating func version() throws(RequestFault) -> Int64? {
        let version = try int()
        return version == -1 ? nil : Int64(version)
    }

    /// A list of elements that take at least so many bytes each; nil is null, as any negative number is to Apache's reader.
    mutating func vector<Element>(
        ofAtLeast minimum: Int, _ element: (inout JuteReader) throws(RequestFault) -> Element
    ) throws(RequestFault) -> [Element]? {
        let count = try int()
        guard count >= 0 else { return nil }
        guard Int(count) <= remaining / minimum else { throw .malformed }
        var elements: [Element] = []
        // An element in memory may be a few times what it is in the bytes.
        elements.reserveCapacity(min(Int(count), 1024))
        for _ in 0..<count { elements.append(try element(&self)) }
        return elements
    }

    /// A list of paths, which may not be null.
    mutating func paths() throws(RequestFault) -> [[UInt8]] {
        let paths = try vector(ofAtLeast: 4) { reader throws(RequestFault) in try reader.path() }
        guard let paths else { throw .malformed }
        return paths
    }
}
