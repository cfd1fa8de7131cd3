import CommandSupport
import ServerHost
import TextForms

/// The man page synod(1) in roff, made from the help of each subcommand.
enum ManPage {
    static let abstract: String = "Print the man page. Read it with: synod man | man -l -"

    static func text() throws(UsageError) -> String {
        var text: String = #"""
            .TH SYNOD 1 "" "synod \#(Versions.synod)" "Synod Manual"
            .SH NAME
            synod \- coordination server for etcd, ZooKeeper, Consul and Chubby clients
            .SH SYNOPSIS
            .B synod
            .I COMMAND
            .RI [ ARGUMENT ...]
            .SH DESCRIPTION
            Synod is a coordination server that speaks the etcd, ZooKeeper and Consul APIs, so existing clients
            work unchanged. It also offers a Chubby lock service. Start a single server with
            .BR "synod serve" .
            .PP
            Called through a symlink named etcd, etcdutl, consul or zkServer.sh, the binary takes the command
            line of that program.
            .SH COMMANDS

            """#
        for command: Subcommand in Subcommand.all {
            text += ".TP\n.B \(command.name)\n\(escaped(command.abstract))\n"
        }
        for command: Subcommand in Subcommand.all {
            let help: String =
                if let advice = command.sibling?.adviceIfMissing {
                    HelpText.wrapped("synod \(command.name): \(advice)")
                } else {
                    try CommandHelp.text(of: [command.name])
                }
            text += ".SH \"SYNOD \(command.name.uppercased())\"\n.RS -7\n.nf\n\(escaped(help))\n.fi\n.RE\n"
        }
        return text + """
            .SH FILES
            .TP
            .I /etc/synod/environment
            The settings of the systemd service, as environment variables.
            .TP
            .I /var/lib/synod/data
            The data directory of the systemd service.
            .SH SEE ALSO
            The manual starts at /usr/share/doc/synod/docs/README.md.

            """
    }

    /// Keeps roff from interpreting any part of `text`, and from replacing the hyphens and quotes in commands.
    private static func escaped(_ text: String) -> String {
        text.split(separator: "\n", omittingEmptySubsequences: false).map { (line: Substring) -> String in
            #"\&"# + line.unicodeScalars.map(escaped(scalar:)).joined()
        }.joined(separator: "\n")
    }

    private static func escaped(scalar: Unicode.Scalar) -> String {
        switch scalar {
        case #"\"#: return #"\e"#
        case "-": return #"\-"#
        case "'": return #"\(aq"#
        case "`": return #"\(ga"#
        case _ where scalar.isASCII: return String(scalar)
        default:
            let digits = String(scalar.value, radix: 16, uppercase: true)
            return #"\[u"# + String(repeating: "0", count: max(0, 4 - digits.count)) + digits + "]"
        }
    }
}
