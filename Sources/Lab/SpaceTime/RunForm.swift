/// How a run can be written.
public enum RunForm: String, CaseIterable, Sendable {
    case text, json, shiviz, svg, html

    public func text(of run: SpaceTimeRun) -> String {
        switch self {
        case .text: run.transcript.joined(separator: "\n") + "\n"
        case .json: run.json + "\n"
        case .shiviz: run.shiViz
        case .svg: run.svg
        case .html: run.page
        }
    }

    /// Their names, for people.
    public static func words(separator: String) -> String {
        allCases.map(\.rawValue).joined(separator: separator)
    }
}
