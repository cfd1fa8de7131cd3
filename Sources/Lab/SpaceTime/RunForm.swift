/// How a run can be written.
package enum RunForm: String, CaseIterable, Sendable {
    case text, json, shiviz, svg, html

    package func text(of run: SpaceTimeRun) -> String {
        switch self {
        case .text: run.transcript.joined(separator: "\n") + "\n"
        case .json: run.json + "\n"
        case .shiviz: run.shiViz
        case .svg: run.svg
        case .html: run.page
        }
    }

    /// Their names, for people.
    package static func words(separator: String) -> String {
        allCases.map(\.rawValue).joined(separator: separator)
    }
}
