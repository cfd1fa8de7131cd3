import CommandSupport

/// `synod completions`. The scripts ask the binary for candidates, so they need no update when it is upgraded.
enum CompletionsCommand {
    static let abstract: String = "Print the shell completion script for bash, zsh or fish."

    private static let help: String = """
        usage: synod completions bash|zsh|fish

        \(abstract)

        To enable completion in the current bash, run:
            source <(synod completions bash)

        The scripts call `synod completions candidates WORD…`, which prints the
        subcommands or flags that can complete the last word.
        """

    private static let scripts: [String: String] = [
        "bash": #"""
        _synod() {
            mapfile -t COMPREPLY < <(synod completions candidates "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null)
        }
        complete -o default -F _synod synod
        """#,
        "zsh": #"""
        #compdef synod
        local -a candidates
        candidates=(${(f)"$(synod completions candidates "${(@)words[2,CURRENT]}" 2>/dev/null)"})
        if (( $#candidates )); then compadd -a candidates; else _files; fi
        """#,
        "fish": #"""
        function __synod_candidates
            set -l words (commandline -opc)
            set -l current (commandline -ct)
            set -e words[1]
            synod completions candidates $words "$current" 2>/dev/null | string match -r '.+'
        end
        complete -c synod -f -n '__synod_candidates >/dev/null' -a '(__synod_candidates)'
        """#,
    ]

    /// Returns the exit code.
    static func run(_ arguments: [String]) -> Int32 {
        if arguments.first == "candidates" {
            for candidate: String in candidates(Array(arguments.dropFirst())) { print(candidate) }
        } else if arguments.contains(where: ["--help", "-h", "help"].contains) {
            print(help)
        } else if arguments.count == 1, let script: String = scripts[arguments[0]] {
            print(script)
        } else {
            writeAll("synod completions: name one shell: bash, zsh or fish\n", to: 2)
            return 2
        }
        return 0
    }

    /// `words` follow `synod` on the command line. The last one is being typed, and may be empty.
    private static func candidates(_ words: [String]) -> [String] {
        let current: String = words.last ?? ""
        let before: [String] = Array(words.dropLast())
        // What follows `--` is the command line of another program.
        guard !before.contains("--") else { return [] }
        let paths: [[String]] = Subcommand.all.flatMap(\.paths)
        var candidates: [String]
        if current.hasPrefix("-") {
            let path: [String]? = paths.filter { before.starts(with: $0) }.max { $0.count < $1.count }
            candidates = path.flatMap { try? CommandHelp.text(of: $0) }.map(CommandHelp.flags) ?? []
            if !candidates.contains("--help") { candidates.append("--help") }
        } else {
            let parent: [String] = before == ["help"] ? [] : before
            let next: [String] = paths.filter { $0.starts(with: parent) }.compactMap {
                $0.dropFirst(parent.count).first
            }
            candidates = Set(next).sorted()
        }
        return candidates.filter { $0.hasPrefix(current) }
    }
}
