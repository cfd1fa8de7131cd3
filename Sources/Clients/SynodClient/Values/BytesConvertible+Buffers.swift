import NIOCore

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

extension Data: BytesConvertible {
    public var storedBytes: [UInt8] { Array(self) }
}

extension ByteBuffer: BytesConvertible {
    /// The readable bytes.
    public var storedBytes: [UInt8] { Array(readableBytesView) }
}

extension Entry {
    /// The value as `Data`.
    public var data: Data { Data(value) }
    /// The value as a `ByteBuffer`.
    public var buffer: ByteBuffer { ByteBuffer(bytes: value) }
}

extension File {
    /// The contents as `Data`.
    public var data: Data { Data(contents) }
    /// The contents as a `ByteBuffer`.
    public var buffer: ByteBuffer { ByteBuffer(bytes: contents) }
}
