import Exploration
import Glibc
import Lab
import TextForms

/// `synod lab serve`: the lab's pages for browsers.
struct LabServeCommand {
    private struct Settings {
        var address = "127.0.0.1:8470"
        var states = SteerCommand.states
    }

    private static var table: OptionTable<Settings> {
        let states = "Maximum states to search for possible outcomes (default \(Settings().states))."
        return OptionTable([
            .value("--listen", .text("HOST:PORT"), "Address to listen on (default \(Settings().address)).") {
                $0.address = $1
            },
            .value("--states", .number(from: 1), states) { $0.states = $1 },
        ])
    }

    private static var usage: String {
        """
        usage: lab serve [--listen HOST:PORT] [--states N]

        Serve the scenarios and models as web pages. There is no authentication. The
        server stores nothing: the URL of a page describes its run.

        options:
        \(table.help)
        """
    }

    let say: (String) -> Void
    let complain: (String) -> Void

    /// Exit codes: 0 after SIGTERM or SIGINT, 1 where the address cannot be had, 2 for a wrong command line.
    func run(_ arguments: [String]) -> Int32 {
        Self.table.run("lab serve", usage: Self.usage, arguments, Settings(), say, complain) { settings, _ in
            _ = try PageServer.parts(of: settings.address)
            return serve(LabSite(statesLimit: settings.states), at: settings.address)
        }
    }

    private func serve(_ site: LabSite, at address: String) -> Int32 {
        // Nothing is kept, so there is nothing to finish.
        for number in [SIGTERM, SIGINT] { signal(number) { _ in _exit(0) } }
        do {
            try PageServer(listening: address).serve(as: "The lab") { site.answer($0) }
        } catch {
            complain("lab serve: \(error)")
            return 1
        }
    }
}
