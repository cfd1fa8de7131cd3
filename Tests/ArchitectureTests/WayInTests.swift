import Foundation
import Testing

/// What the first pages say of the sources is so.
@Suite("The way in") struct WayInTests {
    private let tree = SourceTree.package
    private let floors = Floors.package
    private let page = "docs/internals/where-to-add.md"

    @Test("every path on the page of recipes is there")
    func paths() {
        let text = tree.text(page)
        let paths = text.matches(of: /`((?:Sources|Tests|scripts|docs)\/[^` ]+)`/).map { String($0.1) }
        #expect(paths.count > 20)
        for path in paths {
            #expect(
                FileManager.default.fileExists(atPath: tree.root.appending(path: path).path), "\(path)")
        }
    }

    @Test("every module stands on the page, below its folder, and says what it is")
    func modules() {
        var folder = ""
        var found: [String: String] = [:]
        for line in tree.text(page).split(separator: "\n") {
            if let heading = line.firstMatch(of: #/^### `(\w+)`: /#) { folder = String(heading.1) }
            if !folder.isEmpty, let row = line.firstMatch(of: /^\| `(\w+)` \| \S.{3,} \|$/) {
                found[String(row.1)] = folder
            }
        }
        var expected = Dictionary(
            uniqueKeysWithValues: floors.all.compactMap { floor in floor.folder.map { (floor.name, $0) } })
        for library in floors.systemLibraries { expected[library] = "System" }
        #expect(found == expected)
    }

    @Test("the README has every folder of the sources")
    func folders() throws {
        let folders = try FileManager.default.contentsOfDirectory(
            atPath: tree.root.appending(path: "Sources").path)
        let readme = tree.text("README.md")
        for folder in folders where !folder.hasPrefix(".") {
            #expect(readme.contains("\n| `\(folder)` | "), "\(folder)")
        }
    }
}
