import Listening

/// Writes a page in Prometheus's text format. Samples of one family follow each other; what the family is stands before the
/// first of them.
package struct MetricsText {
    package typealias Labels = [(name: String, value: String)]

    package private(set) var text = ""
    private let help: (String) -> String
    private var family = ""

    /// - Parameter help: says in words what a family is; its name where nothing better is known.
    package init(help: @escaping (String) -> String = { $0 }) { self.help = help }

    package mutating func gauge(_ name: String, _ value: Double, _ labels: Labels = []) {
        begin(name, "gauge")
        sample(name, value, labels)
    }

    package mutating func counter(_ name: String, _ value: Double, _ labels: Labels = []) {
        begin(name, "counter")
        sample(name, value, labels)
    }

    /// `counts` has how many were at most each of the bounds, `count` all.
    package mutating func histogram(
        _ name: String, bounds: [Double], counts: [UInt64], count: UInt64, sum: Double, _ labels: Labels = []
    ) {
        begin(name, "histogram")
        for (bound, count) in zip(bounds, counts) {
            sample(name + "_bucket", Double(count), labels + [("le", Self.number(bound))])
        }
        sample(name + "_bucket", Double(count), labels + [("le", "+Inf")])
        sample(name + "_sum", sum, labels)
        sample(name + "_count", Double(count), labels)
    }

    package mutating func summary(
        _ name: String, quantiles: [(share: Double, value: Double)], count: Double, sum: Double?
    ) {
        begin(name, "summary")
        for (share, value) in quantiles { sample(name, value, [("quantile", "\(share)")]) }
        sample(name + "_count", count, [])
        if let sum { sample(name + "_sum", sum, []) }
    }

    package mutating func process(_ samples: [ProcessSample] = ProcessSample.current) {
        for sample in samples {
            if sample.name.hasSuffix("_total") {
                counter(sample.name, sample.value)
            } else {
                gauge(sample.name, sample.value)
            }
        }
        if let limiter = ResourceLimiter.current { text += Self.limits(of: limiter) }
        text += Self.outputs
    }

    private mutating func begin(_ name: String, _ type: String) {
        guard family != name else { return }
        family = name
        text += "# HELP \(name) \(help(name))\n# TYPE \(name) \(type)\n"
    }

    private mutating func sample(_ name: String, _ value: Double, _ labels: Labels) {
        text += name
        if !labels.isEmpty {
            text +=
                "{" + labels.map { "\($0.name)=\"\(Self.quoted($0.value))\"" }.joined(separator: ",") + "}"
        }
        text += " \(Self.number(value))\n"
    }

    private static func quoted(_ text: String) -> String {
        guard text.utf8.contains(where: { $0 == 0x5C || $0 == 0x22 || $0 == 0x0A }) else { return text }
        return text.replacing("\\", with: "\\\\").replacing("\"", with: "\\\"").replacing("\n", with: "\\n")
    }

    private static func number(_ value: Double) -> String {
        if value == value.rounded(), abs(value) < 1e15 { return String(Int64(value)) }
        return String(value)
    }
}
