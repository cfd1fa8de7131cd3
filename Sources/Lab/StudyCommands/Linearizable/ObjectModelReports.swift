import Linearizability

/// The reports for an object of the library, by its short name.
extension HistoryVerdict {
    func lines(name: String, model: ObjectModel) -> [String] {
        lines(name: name, model: HistoryModel(model))
    }
    func headline(name: String, model: ObjectModel) -> String {
        headline(name: name, model: HistoryModel(model))
    }
    func json(name: String, model: ObjectModel) -> String {
        json(name: name, model: HistoryModel(model))
    }
    func svg(name: String, model: ObjectModel) -> String {
        svg(name: name, model: HistoryModel(model))
    }
}
