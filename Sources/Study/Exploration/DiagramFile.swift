import Glibc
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
        let bytes = Array(form.text(of: run).utf8)
        guard let file = fopen(path, "w") else { throw fault }
        let isWritten = fwrite(bytes, 1, bytes.count, file) == bytes.count
        guard fclose(file) == 0, isWritten else { throw fault }
    }

    private var fault: ExplorationError {
        ExplorationError("\(path) cannot be written: \(String(cString: strerror(errno)))")
    }
}
