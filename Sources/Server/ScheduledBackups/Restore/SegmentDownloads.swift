import Coordination
import NIOCore
import NIOPosix

extension BackupDestination {
    /// Throws `UnreadableFile` if the segment is missing or damaged.
    func read(_ segment: StoredSegment) throws -> AppliedCommands {
        var bytes: [UInt8] = []
        try read(segment.name) {
            bytes += $0
            guard bytes.count <= ArchiveSegment.maxFileBytes else {
                throw UnreadableFile(segment.name, damage: "it is too large for an archive segment")
            }
        }
        do {
            let (timeline, commands): (Timeline, AppliedCommands) = try ArchiveSegment.decode(bytes)
            guard timeline == segment.file.timeline, commands.slots == segment.slots else {
                throw ArchiveSegment.Damage(description: "its contents do not match its name")
            }
            return commands
        } catch let damage as ArchiveSegment.Damage {
            throw UnreadableFile(segment.name, damage: damage.description)
        }
    }
}

/// Downloads segments in parallel, and returns them in their order.
final class SegmentDownloads {
    private static let threadCount: Int = 16
    /// Limits the memory that the segments take while they wait, if the next ones are as large as the last.
    private static let bytesAhead: Int = 32 << 20

    private let destination: any BackupDestination
    private let threads = NIOThreadPool(numberOfThreads: SegmentDownloads.threadCount)
    private var segments: ArraySlice<StoredSegment>
    /// Of the first of `segments`.
    private var running: [EventLoopFuture<AppliedCommands>] = []
    private var window: Int = 2

    init(_ segments: [StoredSegment], from destination: any BackupDestination) {
        (self.segments, self.destination) = (segments[...], destination)
        threads.start()
    }

    deinit { threads.shutdownGracefully { _ in } }

    /// The segment that `read` returns next.
    var next: StoredSegment? { segments.first }

    /// Throws what `BackupDestination.read` throws, and then also moves on.
    func read() throws -> AppliedCommands {
        for segment in segments.prefix(window).dropFirst(running.count) {
            running.append(
                threads.runIfActive(eventLoop: MultiThreadedEventLoopGroup.singleton.any()) { [destination] in
                    try destination.read(segment)
                })
        }
        segments.removeFirst()
        let commands: AppliedCommands = try running.removeFirst().wait()
        let bytes: Int = commands.items.reduce(1) { $0 + $1.payload.count }
        window = max(2, min(window + 1, Self.threadCount, Self.bytesAhead / bytes))
        return commands
    }
}
