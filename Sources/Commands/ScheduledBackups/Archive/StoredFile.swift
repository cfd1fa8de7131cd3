import TextForms

/// A backup or an archive segment at a destination, by what its name says.
///
///     MEMBER-CLUSTER-TIME-rREVISION.backup
///     changes-MEMBER-CLUSTER-TIME-sFIRST_LAST.archive
package struct StoredFile: Equatable, Sendable {
    package enum Contents: Equatable, Sendable {
        case backup(revision: Int64)
        case segment(slots: ClosedRange<UInt64>)
    }

    package static let segmentPrefix: String = "changes-"

    package let name: String
    /// `MEMBER-CLUSTER-`.
    let series: String
    package let clusterID: UInt64
    package let unixSeconds: Int
    package let contents: Contents

    /// Nil for any other file.
    package init?(name: String) {
        let isSegment: Bool = name.hasPrefix(Self.segmentPrefix) && name.hasSuffix(".archive")
        guard isSegment || name.hasSuffix(".backup") else { return nil }
        let stem: Substring =
            isSegment
            ? name.dropFirst(Self.segmentPrefix.count).dropLast(".archive".count)
            : name.dropLast(".backup".count)
        let parts: [Substring] = stem.split(separator: "-", omittingEmptySubsequences: false)
        guard parts.count >= 4, let clusterID = UInt64(parts[parts.count - 3], radix: 16),
            let unixSeconds: Int = UTCTime.unixSeconds(compact: parts[parts.count - 2])
        else { return nil }
        let position: Substring = parts[parts.count - 1]
        let numbers: [Int64] = position.dropFirst().split(separator: "_").compactMap { Int64($0) }
        if isSegment, position.first == "s", numbers.count == 2, numbers[0] <= numbers[1] {
            contents = .segment(slots: UInt64(numbers[0])...UInt64(numbers[1]))
        } else if !isSegment, position.first == "r", numbers.count == 1 {
            contents = .backup(revision: numbers[0])
        } else {
            return nil
        }
        (self.name, self.clusterID, self.unixSeconds) = (name, clusterID, unixSeconds)
        series = parts.dropLast(2).joined(separator: "-") + "-"
    }

    static func name(ofSegment slots: ClosedRange<UInt64>, in series: String, at unixSeconds: Int) -> String {
        "\(segmentPrefix)\(series)\(UTCTime(unixSeconds: unixSeconds).compact)-s\(slots.lowerBound)_\(slots.upperBound).archive"
    }

    package var revision: Int64? { if case .backup(let revision) = contents { revision } else { nil } }
    package var slots: ClosedRange<UInt64>? { if case .segment(let slots) = contents { slots } else { nil } }
}
