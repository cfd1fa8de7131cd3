// Writes the response of `/v1/agent/metrics`.
extension JSONWriter {
    /// - Parameter time: seconds since 1970.
    func metrics(_ readings: [AgentMetrics.Reading], at time: UInt64) {
        let stamp: String = Timestamp.text(time)
        raw(#"{"Timestamp":"#)
        text("\(stamp.prefix { $0 != "T" }) \(stamp.suffix(9).dropLast()) +0000 UTC")
        raw(#","Gauges":["#)
        for reading: AgentMetrics.Reading in readings {
            guard case .gauge(let value) = reading.value else { continue }
            beginMetric(reading.name)
            field(#","Value":"#, value)
            endMetric()
        }
        raw(#"],"Points":[],"Counters":["#)
        for reading: AgentMetrics.Reading in readings {
            if case .counter(let value) = reading.value { sample(reading.name, count: value, sum: value) }
        }
        raw(#"],"Samples":["#)
        for reading: AgentMetrics.Reading in readings {
            if case .times(let count, let sum) = reading.value {
                sample(reading.name, count: count, sum: sum)
            }
        }
        raw("]}")
    }

    private func sample(_ name: String, count: Double, sum: Double) {
        beginMetric(name)
        field(#","Count":"#, count)
        field(#","Sum":"#, sum)
        field(#","Mean":"#, count > 0 ? sum / count : 0)
        endMetric()
    }

    private func beginMetric(_ name: String) {
        separate()
        raw(#"{"Name":"#)
        text(name)
    }

    private func field(_ label: StaticString, _ amount: Double) {
        raw(label)
        if amount == amount.rounded(), abs(amount) < 1e15 {
            number(Int64(amount))
        } else {
            value(.number("\(amount)"))
        }
    }

    private func endMetric() { raw(#","Labels":{}}"#) }
}
