import Exploration
import Models
import Scenarios
import TextForms

/// `synod lab steer`: a model in which whoever types takes the scheduler's place.
struct SteerCommand {
    static let usage = """
        usage: lab steer MODEL [--PARAMETER VALUE …] [--steps N.N…] [--format …] [--out FILE]
               The models and their parameters are those of check.
        """

    /// States that are looked at for what can still happen.
    static let states = 100_000

    let say: (String) -> Void
    let isInterrupted: @Sendable () -> Bool

    /// Exit codes: 0, 1 where a property is broken.
    func run(_ arguments: [String]) throws -> Int32 {
        guard let name = arguments.first, !["help", "--help", "-h"].contains(name) else {
            say(Self.usage)
            say("models: \(ModelCatalogue.entries.map(\.name).joined(separator: ", "))")
            return 0
        }
        let known = ModelCatalogue[name]?.parameters ?? []
        var options = try TypedOptions(arguments.dropFirst()) { option in
            known.contains { $0.name == option && $0.kind == .flag }
        }
        let isListing = options.values["format"] == nil
        let output = try options.takeOutput()
        let steps = options.values.removeValue(forKey: "steps") ?? ""
        let model = try SteeredModel(name, options.values, steps: steps)
        let diagram = model.diagram
        try output.put(diagram, say: say)
        if isListing { model.outlook(states: Self.states, isInterrupted: isInterrupted).forEach(say) }
        return diagram.isKept == false ? 1 : 0
    }
}
