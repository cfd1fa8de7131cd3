import Exploration
import Glibc

/// `synod lab serve`: the lab's pages for browsers.
struct LabServeCommand {
    static let usage = """
        usage: lab serve [--listen HOST:PORT] [--states N]
        Opens the lab in a browser. Whoever reaches the address can look. Nothing is kept or changed: a run is in its address.
          --listen HOST:PORT  where browsers reach it (127.0.0.1:8470)
          --states N          how many the checker looks at, to say what can still happen (\(SteerCommand.states))
        """

    let say: (String) -> Void
    let complain: (String) -> Void

    /// Exit codes: 0 after SIGTERM or SIGINT, 1 where the address cannot be had, 2 for a wrong command line.
    func run(_ arguments: [String]) -> Int32 {
        if arguments.contains(where: ["help", "--help", "-h"].contains) {
            say(Self.usage)
            return 0
        }
        let (address, site): (String, LabSite)
        do {
            let options = try ValueOptions(arguments[...], known: ["--listen", "--states"])
            address = options["--listen"] ?? "127.0.0.1:8470"
            _ = try PageServer.parts(of: address)
            site = LabSite(statesLimit: try options.count("--states") ?? SteerCommand.states)
        } catch {
            complain("lab serve: \(error); see lab serve --help")
            return 2
        }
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
