import Exploration
import RunSolver
import SpaceTime
import TextForms

/// The pages of `synod lab serve`, without the server: an address in, a page out.
///
/// | address | |
/// |---|---|
/// | `/` | what there is to see |
/// | `/models` | the models for comparing state counts |
/// | `/solve?run=TEXT`, `/solve?example=NAME` | the text box for a run; `/solve/result` for its script |
/// | `/exercise/TOPIC?seed=N` | an exercise sheet |
/// | `/run/SCENARIO?PARAMETER=VALUE` | a run that its seed draws |
/// | `/steer/MODEL?PARAMETER=VALUE&steps=N.N` | one in which the reader chooses; `.json` for its script |
/// | `/outcomes/MODEL.json` with the same query | what the checker says it can still come to |
/// | `/promises/MODEL.json` | which properties it says can still be broken |
/// | `/concepts/PAGE` | a page of `docs/concepts` |
///
/// `format=text|json|shiviz|svg|html` gives either run as a file.
package struct LabSite: Sendable {
    package struct Answer: Sendable {
        package let status: Int
        /// The media type.
        package let type: String
        package let body: String
    }

    /// States that are looked at for what can still happen.
    private let statesLimit: Int

    package init(statesLimit: Int) { self.statesLimit = statesLimit }

    /// `isInterrupted` is asked while the checker looks. Query and path are decoded.
    package func answer(
        path: String, query: [String: String], isInterrupted: @escaping @Sendable () -> Bool = { false }
    ) -> Answer {
        let page = answer(PageRequest(path: path, query: query, isInterrupted: isInterrupted))
        return Answer(status: page.status, type: page.type, body: page.body)
    }

    package func answer(_ request: PageRequest) -> PageAnswer {
        let parts = request.parts
        if parts.isEmpty { return PageAnswer(LabIndex.page(.course)) }
        if parts == ["models"] { return PageAnswer(LabIndex.page(.models)) }
        guard parts.count == 2 || parts == ["solve"] else { return PageAnswer(nothingAt: request.path) }
        var parameters = request.query.filter { !["format", "event"].contains($0.key) }
        do {
            switch parts[0] {
            case "concepts": return ConceptPages.answer(parts[1]) ?? PageAnswer(nothingAt: request.path)
            case "solve" where parts.count == 1: return PageAnswer(try SolverPage.page(parameters))
            case "solve" where parts[1] == "result": return SolverPage.result(parameters)
            case "exercise":
                let seed: Int = try OptionValue<Int>.number(Exercise.seeds).value(
                    parameters["seed"] ?? "1", of: "seed")
                let exercise = try Exercise(Topic(named: parts[1]), seed: seed)
                return PageAnswer(ExercisePage.html(exercise, next: seed % Exercise.seeds.upperBound + 1))
            case "run":
                let form = try request.form
                let run = try ScenarioCatalogue.scenario(parts[1]).run(parameters).run
                return form.map { PageAnswer(run, as: $0) }
                    ?? PageAnswer(run.page(adding: nil, isInLab: true))
            case "steer", "outcomes", "promises":
                let isForScript = parts[1].hasSuffix(".json")
                let name = isForScript ? String(parts[1].dropLast(5)) : parts[1]
                let steps = parameters.removeValue(forKey: "steps") ?? ""
                return try SteeredModel(name, parameters, steps: steps)
                    .answer(request, as: parts[0], isForScript: isForScript, states: statesLimit)
            default: return PageAnswer(nothingAt: request.path)
            }
        } catch {
            return PageAnswer(refusing: error)
        }
    }
}
