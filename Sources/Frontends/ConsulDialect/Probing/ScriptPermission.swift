import Synchronization

/// The scripts that were registered through a client agent while servers of release 0.3 keep its checks. What the catalog
/// says is not enough: whoever can write there would choose what runs on the agent.
final class ScriptPermission: Sendable {
    private static let mostPrograms = 10_000

    private let registered = Mutex<[[String]]>([])

    func allows(_ arguments: [String]) -> Bool { registered.withLock { $0.contains(arguments) } }

    /// Lets the programs run that a registration has, which came in here.
    func note(registration: [UInt8]) {
        guard let value = try? JSONReader.value(in: registration) else { return }
        for check in [value] + ["Check", "Checks"].flatMap(RequestFields(value).all) {
            guard let arguments = try? RequestFields(check).arguments(), !arguments.isEmpty else { continue }
            registered.withLock { programs in
                if !programs.contains(arguments), programs.count < Self.mostPrograms {
                    programs.append(arguments)
                }
            }
        }
    }

    static let refusal = Probe.Result(
        status: "critical",
        output:
            "This agent does not run the script, because script checks are disabled or it was not registered here"
    )
}
