import FileAccess

extension MetricsText {
    /// The metric of the process's output queues, as text to append to a page.
    static var outputs: String {
        var page = MetricsText { _ in
            "Total log lines dropped because their output was blocked or could not be written."
        }
        // The server log and the audit log may name the same file.
        let dropped = Dictionary(OutputQueue.all.map { ($0.name, $0.droppedLines) }, uniquingKeysWith: +)
        for (name, lines) in dropped.sorted(by: { $0.key < $1.key }) {
            page.counter("synod_output_dropped_lines_total", Double(lines), [("output", name)])
        }
        return page.text
    }
}
