import CommandSupport
import Glibc

/// Reads the help of a subcommand. The subcommands use four different option parsers, and the help is the one
/// description of their flags that all of them provide.
enum CommandHelp {
    /// Returns what `synod PATH… --help` prints. `path` must name a subcommand, or this could run something else.
    static func text(of path: [String]) throws(UsageError) -> String {
        let line: String = "/proc/\(getpid())/exe \(path.joined(separator: " ")) --help 2>&1 </dev/null"
        guard let output: UnsafeMutablePointer<FILE> = popen(line, "r") else {
            throw UsageError(message: "cannot start /bin/sh: \(String(cString: strerror(errno)))")
        }
        var bytes: [UInt8] = []
        var chunk: [UInt8] = Array(repeating: 0, count: 16_384)
        while case let count = fread(&chunk, 1, chunk.count, output), count > 0 { bytes += chunk[..<count] }
        let text = String(decoding: bytes, as: UTF8.self)
        guard pclose(output) == 0 else {
            throw UsageError(message: "synod \(path.joined(separator: " ")) --help failed: \(text)")
        }
        return text
    }

    /// The flags that begin the entries of a help text, such as `--name`, `-token` and both of `-h, --help`.
    static func flags(in help: String) -> [String] {
        var flags: [String] = []
        for line: Substring in help.split(separator: "\n") {
            let content: Substring = line.drop { $0 == " " }
            // Descriptions are indented further, and a wrapped one may start with a flag of another command.
            guard (1...2).contains(line.count - content.count) else { continue }
            for word: Substring in content.split(separator: " ") {
                let name: Substring = word.prefix { $0 == "-" || $0.isLetter || $0.isNumber }
                guard name.hasPrefix("-"), name.contains(where: \.isLetter) else { break }
                if !flags.contains(String(name)) { flags.append(String(name)) }
                if !word.hasSuffix(",") { break }
            }
        }
        return flags
    }
}
