import Automata

/// The file `end`: a second record of how far the newest segment is durable.
///
/// Without it, a WAL whose last writes have vanished looks as if they had never been made. The file is overwritten after
/// each fsync of the WAL and is not fsynced itself, so it costs no second fsync. It can therefore be behind, as after a
/// power failure, but never ahead. A missing or damaged file shows nothing.
///
///     0   8  nonce of the segment
///     8   4  number of durable frames
///     12  4  index of the first frame of the last durable write
///     16  4  check of bytes 0..<16
struct EndMarker {
    struct End {
        let frames: UInt32
        let lastWrite: UInt32
    }

    static let name: String = "end"
    private static let bytes: Int = 20

    private let file: LogFile
    private var buffer: [UInt8] = []

    /// Nil if the WAL keeps no marker, or the file can be neither opened nor created.
    init?(in directory: String, options: WriteAheadLog.Options) {
        let path: String = "\(directory)/\(Self.name)"
        guard options.recordsEnd, options.synchronises,
            let file = (try? LogFile(path, in: options.files))
                ?? (try? LogFile(path, create: true, in: options.files))
        else { return nil }
        self.file = file
    }

    /// What the file says about the segment with this layout. It changes no file.
    static func read(for layout: FrameLayout, in directory: String, options: WriteAheadLog.Options) -> End? {
        guard options.recordsEnd, case .drawn(let nonce) = layout,
            let contents = try? LogFile("\(directory)/\(name)", in: options.files).contents(bytes)
        else { return nil }
        defer { contents.deallocate() }
        let found = UnsafeRawBufferPointer(contents)
        guard found.count == bytes, found.littleEndian(UInt64.self, at: 0) == nonce,
            found.littleEndian(UInt32.self, at: 16)
                == CRC32C.check(UnsafeRawBufferPointer(rebasing: found[..<16]))
        else { return nil }
        return End(
            frames: found.littleEndian(UInt32.self, at: 8), lastWrite: found.littleEndian(UInt32.self, at: 12)
        )
    }

    /// Records a write that has just become durable. A failure leaves the marker behind, which is no reason to stop.
    mutating func advance(to segment: Segment) {
        guard case .drawn(let nonce) = segment.layout else { return }
        buffer.removeAll(keepingCapacity: true)
        buffer.appendLittleEndian(nonce)
        buffer.appendLittleEndian(segment.frames)
        buffer.appendLittleEndian(segment.batchStart)
        buffer.appendLittleEndian(CRC32C.check(buffer))
        try? buffer.withUnsafeBytes { try file.write($0, at: 0) }
    }
}
