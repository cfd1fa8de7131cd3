import Foundation
import Testing

/// Counts the habits of language that make a reader guess who does what (see CONTRIBUTING.md). The counts may
/// only fall: a file gets plainer sentences when something else changes it.
@Suite("Wording") struct WordingTests {
    private struct Habit {
        let name: String
        let ceiling: Int
        let instead: String
        let count: (Passage) -> Int
    }

    /// A line of a comment or of the manual.
    private struct Passage {
        let words: [Substring]
        let columns: Int
        let isComment: Bool

        init(_ line: String, isComment: Bool) {
            words = line.utf8.split { !(0x41...0x5A).contains($0 & ~0x20) }.map(Substring.init)
            (columns, self.isComment) = (line.count, isComment)
        }

        func count(of wanted: Substring...) -> Int { words.count(where: wanted.contains) }

        func count(of first: Substring, before second: Substring) -> Int {
            zip(words, words.dropFirst()).count { $0 == first && $1 == second }
        }
    }

    /// A ceiling this far above its count is to be lowered, or the habit could come back unnoticed.
    private static let slack = 20

    private static var habits: [Habit] {
        [
            Habit(
                name: "\"What\" or \"Of\" in place of a noun", ceiling: 1672, instead: "begin with the thing"
            ) {
                $0.count(of: "What", "Of")
            },
            Habit(
                name: "\"Who\" and \"whoever\"", ceiling: 459, instead: "name the process, thread or client"
            ) {
                $0.count(of: "Who", "Whoever", "whoever", "Whom", "whom")
            },
            Habit(name: "\"nobody\" and \"somebody\"", ceiling: 612, instead: "say no process, a client") {
                $0.count(of: "nobody", "Nobody", "somebody", "Somebody", "anybody", "Anybody")
            },
            Habit(name: "\"anew\" and \"of late\"", ceiling: 100, instead: "say again, lately") {
                $0.count(of: "anew") + $0.count(of: "of", before: "late")
            },
            Habit(name: "comments past 110 columns", ceiling: 1547, instead: "wrap them") {
                $0.isComment && $0.columns > 110 ? 1 : 0
            },
        ]
    }

    private static func passages(in tree: SourceTree) -> [Passage] {
        let files = (tree.sources + tree.tests).filter {
            !$0.target.hasSuffix("Protobuf")
                && !["Compatibility", "PublicInterfaceTests"].contains($0.target)
        }
        let comments = files.flatMap(\.lines).filter { $0.utf8.drop { $0 == 0x20 }.starts(with: "//".utf8) }
        let pages = FileManager.default.enumerator(atPath: tree.root.appending(path: "docs").path)?.allObjects
        let paths = (pages as? [String] ?? []).filter { $0.hasSuffix(".md") }.map { "docs/\($0)" }
        let prose = (paths + ["README.md", "CHANGELOG.md"]).flatMap { tree.text($0).split(separator: "\n") }
        return comments.map { Passage($0, isComment: true) }
            + prose.map { Passage(String($0), isComment: false) }
    }

    @Test("no habit is more frequent than it was")
    func ceilings() {
        let passages = Self.passages(in: .package)
        for habit in Self.habits {
            let count = passages.reduce(0) { $0 + habit.count($1) }
            #expect(count <= habit.ceiling, "\(habit.name): \(count - habit.ceiling) more; \(habit.instead)")
            #expect(habit.ceiling - count <= Self.slack, "\(habit.name): lower the ceiling to \(count)")
        }
    }

    @Test("the habits are counted by whole words")
    func counting() {
        let lines = [
            "/// Of late nobody asks anew whom. What then?", "/// Often the whole is of late; Whoever's.", "",
        ]
        let passages =
            lines.map { Passage($0, isComment: true) } + [
                Passage(String(repeating: "/", count: 111), isComment: true)
            ]
        #expect(Self.habits.map { habit in passages.reduce(0) { $0 + habit.count($1) } } == [2, 2, 1, 2, 1])
    }
}
