import Automata

/// An empty file whose name says which segment is the newest.
///
/// A segment refers only to the one before it, so without this file a WAL that has lost its newest segments would look
/// complete. The file is renamed after the segment is durable. It can therefore be behind, for example after a crash or
/// after an earlier release has written to the WAL, but never ahead. A WAL with only segment 1 has none.
struct NewestSegmentMarker {
    private static let prefix: String = "newest-"

    private let directory: String
    private let files: any FileSystem
    /// Nil if there is no file.
    private var number: UInt64?

    init(among names: [String], in directory: String, files: any FileSystem) {
        self.directory = directory
        self.files = files
        number = names.filter { $0.hasPrefix(Self.prefix) }
            .compactMap { UInt64($0.dropFirst(Self.prefix.count), radix: 16) }.max()
    }

    /// Throws if a segment after `last` has existed.
    func verify(last: UInt64) throws(WriteAheadLogError) {
        guard let number, number > last else { return }
        throw WriteAheadLogError(
            .missingSegment,
            """
            the WAL is damaged: its newest segment, \(LogFileName.segment(number)), is missing from \(directory). \
            Put the file back, or see "Recover a member that lost its disk" in docs/operations/membership.md
            """)
    }

    /// Records a segment that is durable. A failure leaves the marker behind, which is no reason to stop the WAL.
    mutating func advance(to segment: UInt64) {
        guard segment > number ?? 1 else { return }
        do {
            if let number {
                try files.rename(path(number), to: path(segment))
            } else {
                _ = try files.create(path(segment))
            }
            number = segment
        } catch {
            // The file may have been deleted. The next segment then creates it again.
            if error.code == .missing { number = nil }
        }
    }

    /// Deletes the marker of a WAL whose segments are all gone, before a new WAL is created in its directory.
    mutating func remove() throws(FileError) {
        if let number { try files.remove(path(number)) }
        number = nil
    }

    private func path(_ number: UInt64) -> String {
        "\(directory)/\(Self.prefix)\(String(number, radix: 16))"
    }
}
