import Foundation
import SpaceTime
import Testing

/// The folder `log` of ShiViz's repository, where a machine has it beside the tree.
private enum SampleLogs {
    /// `shiviz` in `SYNOD_SHARED_DATA`, or in the folder `shared/data` beside the package; `nil` where
    /// neither is there.
    static var folder: URL? {
        let root = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
            .deletingLastPathComponent().deletingLastPathComponent()
        let named = ProcessInfo.processInfo.environment["SYNOD_SHARED_DATA"].map { URL(filePath: $0) }
        let folder = (named ?? root.deletingLastPathComponent().appending(path: "shared/data")).appending(
            path: "shiviz")
        return FileManager.default.fileExists(atPath: folder.appending(path: "chord.log").path) ? folder : nil
    }

    /// Of the first execution, the events and arrows that ShiViz's own parser finds with the expression that
    /// it has for the log.
    static let sizes: [(String, Int, Int)] = [
        ("chord", 1235, 541), ("ewd998", 77, 18), ("facebook", 47, 23), ("facebook-study", 47, 23),
        ("facebook-multiple", 47, 23), ("facebook-multiple-study", 47, 23), ("multiple-comparison", 8, 4),
        ("reliable-broadcast", 116, 48), ("simple-reliable-broadcast", 39, 16), ("simpledb", 509, 95),
        ("tsviz_fslock_24t_4sp", 2001, 98), ("tsviz_shared_var_4_threads", 5000, 548), ("voldemort", 864, 34),
        ("voldemort-simple-threadnames", 863, 34),
    ]
}

@Suite("ShiViz's own logs", .enabled(if: SampleLogs.folder != nil, "they are not on this machine"))
struct SampleLogTests {
    private func read(_ name: String) throws -> SpaceTimeRun {
        let path = try #require(SampleLogs.folder).appending(path: name)
        return try SpaceTimeRun(reading: [(name, String(contentsOf: path, encoding: .utf8))])
    }

    @Test("each opens without an expression, with what ShiViz finds in it", arguments: SampleLogs.sizes)
    func opens(name: String, events: Int, messages: Int) throws {
        let run = try read("\(name).log")
        #expect(run.events.count == events && run.messages.count == messages)
    }

    @Test("its list of patterns to search for is no log")
    func patterns() {
        #expect { try read("motifs.json") } throws: { "\($0)".hasPrefix("motifs.json, line 1: ") }
    }
}
