import FileAccess
import SpaceTime

/// A file for a run, whose name says in which form.
struct DiagramFile {
    private static let forms: [(ending: String, form: RunForm)] = [
        (".svg", .svg), (".html", .html), (".json", .json), (".txt", .text), (".log", .shiviz),
    ]
    static var endings: String { forms.map(\.ending).joined(separator: ", ") }

    private let path: String
    private let form: RunForm

    init(_ path: String) throws(ExplorationError) {
        guard let known = Self.forms.first(where: { path.hasSuffix($0.ending) }) else {
            throw ExplorationError("\(path) ends with none of \(Self.endings)")
        }
        self.path = path
        form = known.form
    }

    func write(_ run: SpaceTimeRun) throws(ExplorationError) {
        do { try LocalFile.write(Array(form.text(of: run).utf8), to: path, mode: 0o666) } catch {
            throw ExplorationError("\(path) cannot be written: \(error.reason)")
        }
    }
}
