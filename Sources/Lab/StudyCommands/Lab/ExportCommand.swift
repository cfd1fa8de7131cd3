import Glibc
import Lab
import TextForms

/// `synod lab export`: the lab as a static site.
struct ExportCommand {
    private static var table: OptionTable<Int> {
        OptionTable(
            [
                .value("--sheets", .number(1...1000), "Exercise sheets for each topic (default 5).") {
                    $0 = $1
                }
            ], takesOperands: true)
    }

    private static var usage: String {
        """
        usage: lab export DIR [--sheets N]

        Write the concept pages, their runs and exercise sheets to DIR as a static site.
        The command creates DIR and replaces files of the same names.

        options:
        \(table.help)
        """
    }

    let say: (String) -> Void
    let complain: (String) -> Void

    func run(_ arguments: [String]) -> Int32 {
        Self.table.run("lab export", usage: Self.usage, arguments, 5, say, complain) { sheets, paths in
            guard paths.count == 1, let folder = paths.first, !folder.isEmpty else {
                throw OptionError("expected one DIR")
            }
            for end in folder.indices.dropFirst().filter({ folder[$0] == "/" }) + [folder.endIndex] {
                guard mkdir(String(folder[..<end]), 0o777) == 0 || errno == EEXIST else {
                    throw OptionError("cannot create \(folder): \(String(cString: strerror(errno)))")
                }
            }
            var count: Int = 0
            try StaticSite(sheets: sheets).export { name, text in
                try RunOutput(path: "\(folder)/\(name)").put(text, summary: [], say: say)
                count += 1
            }
            say("wrote \(count) files; open \(folder)/index.html")
            return 0
        }
    }
}
