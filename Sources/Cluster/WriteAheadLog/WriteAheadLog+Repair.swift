import Automata

/// A part of a log that cannot be read.
package struct LogGap: Hashable, Sendable {
    package let file: String
    package let offset: Int
    package let bytes: Int
    /// The number of lost frames: 0 for a segment header, 1 for a single frame, and at least 2 if there may be more.
    /// It is 1 for the unreadable end of the last write, whatever that held.
    package let records: Int
    /// Whether the part is known to have been fsynced. If not, it may be a write that a crash interrupted.
    package let wasFsynced: Bool
    /// Whether the part belongs to the last write, so that no readable record bounds what it held.
    package var isLastWrite: Bool = false
}

/// Reading a damaged log, and replacing it.
extension WriteAheadLog {
    /// A log that is salvaged begins each segment after the first with at least this many records.
    static let minimumPreambleRecords: UInt32 = 2

    /// Hands over every readable record and every gap in order, and changes no file. Throws `WriteAheadLogError` if a
    /// whole segment is missing, unreadable or foreign, or if a segment in the format of release 0.1 is damaged.
    package static func salvage(
        _ directory: String, options: Options, record: (UnsafeRawBufferPointer) throws -> Void,
        gap: (LogGap) -> Void
    ) throws {
        do {
            let numbers: [UInt64] = try currentSegments(in: directory, options: options)
            for (position, number) in numbers.enumerated() {
                let isLast: Bool = position == numbers.count - 1
                guard isLast || numbers[position + 1] == number + 1 else {
                    throw WriteAheadLogError.damaged(
                        path(number, in: directory), at: 0, "the next segment is missing")
                }
                try salvageSegment(number, isLast: isLast, in: directory, options, record, gap)
            }
        } catch let error as FileError {
            throw error.asLogError
        }
    }

    /// Replaces all segments with one that holds `records`. After a crash, either the old segments or the new one are
    /// read, never both. The next `open` deletes the old ones.
    package static func replace(_ directory: String, options: Options, with records: [[UInt8]]) throws {
        do {
            let names: [String] = try options.files.names(in: directory)
            let last: UInt64 = names.compactMap(LogFileName.segmentNumber).max() ?? 0
            _ = try Segment.start(
                last + 1, firstRecord: 1, previousCheck: 0, preamble: records,
                spare: names.first { LogFileName.spareNumber($0) != nil }, in: directory, options: options,
                replacesEarlier: true)
        } catch {
            throw error.asLogError
        }
    }

    /// The numbers of the segments that have not been replaced, in ascending order.
    static func currentSegments(in directory: String, options: Options) throws(FileError) -> [UInt64] {
        let numbers: [UInt64] = try options.files.names(in: directory).compactMap(LogFileName.segmentNumber)
            .sorted()
        for position: Int in numbers.indices.dropFirst().reversed() {
            let file: String = path(numbers[position], in: directory)
            let block: UnsafeMutableRawBufferPointer = try SegmentContents(
                of: LogFile(file, in: options.files), count: SegmentHeader.bytes
            ).buffer
            defer { block.deallocate() }
            if (try? SegmentHeader(UnsafeRawBufferPointer(block), file: file))?.replacesEarlier == true {
                return Array(numbers[position...])
            }
        }
        return numbers
    }

    /// Deletes the segments that `replace` has superseded, and returns the numbers of the others.
    static func removeReplaced(
        among names: [String], in directory: String, options: Options
    ) throws(FileError) -> [UInt64] {
        let current: [UInt64] = try currentSegments(in: directory, options: options)
        let replaced: [UInt64] = names.compactMap(LogFileName.segmentNumber).filter { !current.contains($0) }
        for number: UInt64 in replaced { try options.files.remove(path(number, in: directory)) }
        // They must not come back after the segment that replaced them has been trimmed.
        if !replaced.isEmpty, options.synchronises { try options.files.synchronizeDirectory(directory) }
        return current
    }

    private static func path(_ number: UInt64, in directory: String) -> String {
        "\(directory)/\(LogFileName.segment(number))"
    }

    private static func salvageSegment(
        _ number: UInt64, isLast: Bool, in directory: String, _ options: Options,
        _ record: (UnsafeRawBufferPointer) throws -> Void, _ gap: (LogGap) -> Void
    ) throws {
        let file: String = path(number, in: directory)
        let contents = try SegmentContents(of: LogFile(file, in: options.files))
        defer { contents.buffer.deallocate() }
        let bytes: UnsafeRawBufferPointer = contents.bytes
        let (layout, headerCheck) = try layoutOfSegment(number, bytes, file: file, options, gap)
        let lastCheck: UInt32? = isLast ? nil : try checkBefore(number + 1, in: directory, options)
        let found = SegmentSalvage(
            bytes, layout: layout, headerCheck: headerCheck, lastCheck: lastCheck)
        let end: EndMarker.End? = EndMarker.read(for: layout, in: directory, options: options)
        func reportFsynced(_ range: Range<Int>, records: Int) {
            gap(
                LogGap(
                    file: file, offset: range.lowerBound, bytes: range.count, records: records,
                    wasFsynced: true))
        }
        func reportLastWrite(_ range: Range<Int>, from index: Int, records: Int = 1) {
            gap(
                LogGap(
                    file: file, offset: range.lowerBound, bytes: range.count, records: records,
                    wasFsynced: index < Int(end?.frames ?? 0), isLastWrite: true))
        }
        for part: SegmentSalvage.Part in found.parts {
            switch part {
            case .frame(let frame):
                guard frame.version == layout.version, frame.kind <= Frame.Kind.resumption else {
                    throw WriteAheadLogError(.foreign, "\(file) was written by a newer version")
                }
                if frame.kind == Frame.Kind.record { try record(frame.payload) }
            case .gap(let lost):
                // A segment gets its name only after its preamble is fsynced.
                let isPreamble: Bool = lost.index < minimumPreambleRecords && number > 1
                if !isLast || isPreamble || lost.index < found.fsyncedBefore {
                    reportFsynced(lost.range, records: lost.count)
                } else {
                    reportLastWrite(lost.range, from: Int(lost.index), records: lost.count)
                }
            }
        }
        let rest: Range<Int> = found.offset..<bytes.count
        if isLast ? found.index < minimumPreambleRecords && number > 1 : found.check != lastCheck {
            guard case .drawn = layout else {
                throw WriteAheadLogError.damaged(file, at: found.offset, "a record cannot be read")
            }
            reportFsynced(rest, records: 2)
        } else if isLast, case .numbered = layout {
            var walk = SegmentWalk(
                bytes, header: try SegmentHeader(bytes, file: file), file: file)
            try walk.run { _ in }
            if case .damaged = walk.tail {
                throw WriteAheadLogError.damaged(file, at: walk.end, "a record cannot be read")
            }
        } else if isLast, found.mayHaveLostEarlierWrites(end, unreadable: contents.unreadable) {
            reportFsynced(rest, records: 2)
            reportLastWrite(rest, from: Int(found.index))
        } else if isLast, found.index < end?.frames ?? 0 || found.hasUnreadableEnd || found.hasLaterHeader {
            let earlier: SegmentSalvage.Gap? = found.fsyncedEnd
            if let earlier { reportFsynced(earlier.range, records: earlier.count) }
            reportLastWrite(
                (earlier?.range.upperBound ?? found.offset)..<bytes.count,
                from: Int(found.index) + (earlier?.count ?? 0))
        }
    }

    /// Takes the layout from the first frame if the header is damaged: that frame repeats the nonce and the checksum.
    private static func layoutOfSegment(
        _ number: UInt64, _ bytes: UnsafeRawBufferPointer, file: String, _ options: Options,
        _ gap: (LogGap) -> Void
    ) throws -> (layout: FrameLayout, headerCheck: UInt32) {
        let header: SegmentHeader
        do {
            header = try SegmentHeader(bytes, file: file)
        } catch {
            guard error.code == .damaged, bytes.count >= SegmentHeader.bytes + 32 else { throw error }
            let layout: FrameLayout = .drawn(
                nonce: bytes.littleEndian(UInt64.self, at: SegmentHeader.bytes + 24))
            guard let first = Frame(at: SegmentHeader.bytes, in: bytes, layout: layout),
                first.index == 0
            else { throw error }
            gap(LogGap(file: file, offset: 0, bytes: SegmentHeader.bytes, records: 0, wasFsynced: true))
            return (layout, first.previous)
        }
        guard header.identity == options.identity, header.number == number else {
            throw WriteAheadLogError(.foreign, "\(file) is not segment \(number) of this member's WAL")
        }
        return (header.layout, header.check)
    }

    /// The checksum of the last frame before a segment. The header is not verified: if this field is damaged, the
    /// segment before seems to have lost its end, which errs on the safe side.
    private static func checkBefore(
        _ number: UInt64, in directory: String, _ options: Options
    ) throws -> UInt32 {
        let file: String = path(number, in: directory)
        let block: UnsafeMutableRawBufferPointer = try SegmentContents(
            of: LogFile(file, in: options.files), count: SegmentHeader.bytes
        ).buffer
        defer { block.deallocate() }
        guard block.count >= SegmentHeader.bytes else {
            throw WriteAheadLogError.damaged(file, at: 0, "the header is truncated")
        }
        return UnsafeRawBufferPointer(block).littleEndian(UInt32.self, at: 32)
    }
}
