/// How large the pieces are in which a point goes to the data file and the disk.
///
/// A write of the log waits for the piece that the disk and a core are busy with, so pieces should be small.
/// But each piece also writes about six pages above its rows, which stay in the file until the next point.
public enum PointPace: Sendable {
    /// The caller waits for the point, or the file should come out compact.
    case brisk
    /// Requests go on meanwhile, and a piece takes about as long as a batch of them does. Large batches
    /// mean a heavy load, with which small pieces would not keep up.
    case gentle

    private static let gentleBytes = (48 << 10)...(512 << 10)
    private static let briskBytes = 2 << 20
    /// The file takes so many bytes in the time in which a request with one byte is served.
    private static let speedOfFile = 32

    /// Bytes of the file that a piece may change, after transactions of `batchBytes` on average.
    func pieceBytes(afterBatchesOf batchBytes: Int) -> Int {
        guard self == .gentle else { return Self.briskBytes }
        let bytes = batchBytes * Self.speedOfFile
        return min(max(bytes, Self.gentleBytes.lowerBound), Self.gentleBytes.upperBound)
    }
}
