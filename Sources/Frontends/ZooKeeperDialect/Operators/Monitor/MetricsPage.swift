import Endpoints
import HTTP

/// The readings in Prometheus's text format: under the names that ZooKeeper's own provider of metrics gives them, and
/// behind `synod_` what ZooKeeper has no name for.
enum MetricsPage {
    static func render(_ report: ServerReport, _ desk: OperatorDesk) -> String {
        var page = MetricsText()
        for reading in MonitorPage(report, desk).readings {
            switch reading.value {
            case .text: break
            case .gauge(let number): page.gauge(reading.name, Double(number))
            case .ratio(let number): page.gauge(reading.name, number)
            case .counter(let number): page.counter(reading.name, Double(number))
            case .summary(let summary):
                let quantiles = summary.quantile.map { quantile in
                    [0.5, 0.9, 0.99].map { (share: $0, value: quantile($0)) }
                }
                page.summary(
                    reading.name, quantiles: quantiles ?? [], count: Double(summary.count), sum: summary.sum)
            }
        }
        for metric in report.metrics where !MonitorPage.hasName(metric) { page.metric(metric) }
        page.process()
        return page.text
    }
}
