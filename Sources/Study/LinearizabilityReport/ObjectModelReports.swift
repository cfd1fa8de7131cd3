import Linearizability

/// The reports for an object of the library, by its short name.
extension HistoryVerdict {
    public func lines(name: String, model: ObjectModel) -> [String] {
        lines(name: name, model: HistoryModel(model))
    }
    public func headline(name: String, model: ObjectModel) -> String {
        headline(name: name, model: HistoryModel(model))
    }
    public func json(name: String, model: ObjectModel) -> String {
        json(name: name, model: HistoryModel(model))
    }
    public func svg(name: String, model: ObjectModel) -> String {
        svg(name: name, model: HistoryModel(model))
    }
}
