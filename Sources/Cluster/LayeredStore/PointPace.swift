/// How large the pieces are in which a point goes to the data file and the disk.
///
/// A write of the log waits for the piece that the disk and a core are busy with, so pieces should be small.
/// But each piece also writes about six pages above its rows, which stay in the file until the next point.
public enum PointPace: Sendable {
    /// The caller waits for the point, or the file should come out compact.
    case brisk
    /// Requests go on meanwhile. Pieces are small while few requests come, and grow as writes pile up in
    /// memory: requests wait for each other then, and small pieces would not keep up with them.
    case gentle

    private static let smallest = 48 << 10
    /// Takes a core for about as long as a full batch of requests does.
    private static let busy = 512 << 10
    private static let largest = 2 << 20
    /// A lone client with small values writes about so much between two points.
    private static let lightLoad = 8 << 20

    /// Bytes of the file that the next piece may change. Writes stop at `behindAt` bytes in memory.
    func pieceBytes(withBytesInMemory bytes: Int, behindAt limit: Int) -> Int {
        guard self == .gentle, bytes < limit / 4 * 3 else { return Self.largest }
        return min(Self.smallest + max(0, bytes - Self.lightLoad) / 32, Self.busy)
    }
}
