import Synchronization
import TextForms

/// The pages of one model of one's own, without the server.
///
/// | address | |
/// |---|---|
/// | `/?start=N&steps=N.N` | the run in which the reader chooses |
/// | `/steer/model`, `/outcomes/model.json`, `/promises/model.json` | as in the lab |
/// | `/check.json`, `/starts.json` | what holds of the whole model; its initial states |
final class ExplorerSite: Sendable {
    private let explorer: Explorer
    /// The model does not change, so one check that was not interrupted does for all pages.
    private let checked = Mutex<String?>(nil)

    init(_ explorer: Explorer) { self.explorer = explorer }

    func answer(_ request: PageRequest) -> PageAnswer {
        do {
            switch request.parts {
            case []: return try run(request, as: "steer", isForScript: false)
            case ["steer", "model"]: return try run(request, as: "steer", isForScript: false)
            case ["steer", "model.json"], ["outcomes", "model.json"], ["promises", "model.json"]:
                return try run(request, as: request.parts[0], isForScript: true)
            case ["starts.json"]:
                return PageAnswer(json: JSONText.array(explorer.starts.map { JSONText.string($0) }))
            case ["check.json"]: return PageAnswer(json: check(request))
            default: return PageAnswer(nothingAt: request.path)
            }
        } catch {
            return PageAnswer(refusing: error)
        }
    }

    private func run(
        _ request: PageRequest, as kind: String, isForScript: Bool
    ) throws(ExplorationError) -> PageAnswer {
        let model = try explorer.steered(start: request.query["start"], steps: request.query["steps"])
        return try model.answer(request, as: kind, isForScript: isForScript, states: explorer.statesLimit)
    }

    private func check(_ request: PageRequest) -> String {
        if let known = checked.withLock({ $0 }) { return known }
        let json = explorer.check(isInterrupted: request.isInterrupted).json
        if !request.isInterrupted() { checked.withLock { $0 = json } }
        return json
    }
}

extension SteeredModel {
    /// - Parameter kind: the first part of the address: `steer`, `outcomes` or `promises`.
    package func answer(
        _ request: PageRequest, as kind: String, isForScript: Bool, states: Int
    ) throws(ExplorationError) -> PageAnswer {
        if let form = try request.form { return PageAnswer(diagram, as: form) }
        guard kind != "steer" else { return isForScript ? PageAnswer(json: json) : PageAnswer(page) }
        let found = prospects(
            ofPromises: kind == "promises", states: states, isInterrupted: request.isInterrupted)
        return PageAnswer(json: JSONText.array(found.map(\.json)))
    }
}
