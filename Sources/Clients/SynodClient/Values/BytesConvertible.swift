/// What keys, values and contents can be given as: text, which is stored as UTF-8, or bytes.
public protocol BytesConvertible {
    var storedBytes: [UInt8] { get }
}

extension String: BytesConvertible {
    public var storedBytes: [UInt8] { Array(utf8) }
}

extension Substring: BytesConvertible {
    public var storedBytes: [UInt8] { Array(utf8) }
}

extension [UInt8]: BytesConvertible {
    public var storedBytes: [UInt8] { self }
}

extension ArraySlice<UInt8>: BytesConvertible {
    public var storedBytes: [UInt8] { Array(self) }
}
