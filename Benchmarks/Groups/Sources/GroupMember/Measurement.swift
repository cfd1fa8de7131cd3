import Foundation
import Hosting
import Synchronization

/// Counts what is delivered while all members send, and how long it takes where they send at a rate.
final class Measurement: Sendable {
    private let group: Group
    private let options: Options
    private let delivered = Atomic(0)
    private let members = Atomic(0)
    private struct Latencies {
        /// In microseconds: of this member's own multicasts, and of others'.
        var own: [Double] = []
        var others: [Double] = []
        var senders: Set<ProcessID> = []
    }
    private let latencies = Mutex(Latencies())

    init(_ group: Group, _ options: Options) {
        self.group = group
        self.options = options
    }

    func run() async throws {
        let listening = Task { await listen() }
        while members.load(ordering: .relaxed) < options.members {
            try await Task.sleep(for: .milliseconds(10))
        }
        // What is there at first grows: queues, and the memory behind them.
        try await send(for: options.warmUp, isTimed: false)
        let (before, cpu, start) = (delivered.load(ordering: .relaxed), Self.cpuSeconds, ContinuousClock.now)
        repeat { try await send(for: options.duration, isTimed: true) } while lacksSamples(since: before)
        let seconds = (ContinuousClock.now - start) / .seconds(1)
        report(delivered.load(ordering: .relaxed) - before, seconds, cpu: Self.cpuSeconds - cpu)
        // Others may still send.
        try await Task.sleep(for: .seconds(2))
        listening.cancel()
    }

    /// On a busy machine, a short run can pass without a delivery, or end before another member's run has begun.
    private func lacksSamples(since before: Int) -> Bool {
        delivered.load(ordering: .relaxed) == before
            || options.rate > 0 && latencies.withLock { $0.senders.count } < options.members
    }

    /// A multicast that is not timed has the timestamp 0.
    private func send(for seconds: Double, isTimed: Bool) async throws {
        let end = ContinuousClock.now + .seconds(seconds)
        let padding = [UInt8](repeating: 0x78, count: max(8, options.size))
        let payload = Payload(padding)
        try await `repeat`(options.rate, until: end) {
            guard options.rate > 0 else {
                // The clock is not what is measured.
                for _ in 0..<64 { try await group.multicast(payload) }
                return
            }
            var stamped = padding
            withUnsafeBytes(of: isTimed ? DispatchTime.now().uptimeNanoseconds : 0) {
                stamped.replaceSubrange(..<8, with: $0)
            }
            try await group.multicast(Payload(stamped))
        }
    }

    private func listen() async {
        var me = ProcessID(0)
        for await event in group.events {
            switch event {
            case .installed(let view, as: let name):
                me = name
                members.store(view.members.count, ordering: .relaxed)
            case .delivered(let id, let payload):
                delivered.add(1, ordering: .relaxed)
                if options.rate > 0 { note(payload, from: id.sender, isOwn: id.sender == me) }
            case .stateWanted(let question): question.answer(Payload([]))
            case .excluded, .state, .waits: break
            }
        }
    }

    private func note(_ payload: Payload, from sender: ProcessID, isOwn: Bool) {
        let sent = payload.bytes.withUnsafeBytes { $0.loadUnaligned(as: UInt64.self) }
        guard sent != 0 else { return }
        let took = Double(DispatchTime.now().uptimeNanoseconds &- sent) / 1000
        latencies.withLock {
            $0.senders.insert(sender)
            if isOwn { $0.own.append(took) } else { $0.others.append(took) }
        }
    }

    // MARK: What came of it

    private static var usage: rusage {
        var usage = rusage()
        getrusage(__rusage_who_t(RUSAGE_SELF.rawValue), &usage)
        return usage
    }

    private static var cpuSeconds: Double {
        let usage = usage
        return Double(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec)
            + Double(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6
    }

    private func report(_ delivered: Int, _ seconds: Double, cpu: Double) {
        let latencies = latencies.withLock { $0 }
        func part(_ part: Double, of values: [Double]) -> String {
            guard !values.isEmpty else { return "null" }
            return "\(Int(values.sorted()[Int(Double(values.count - 1) * part)]))"
        }
        print(
            "{\"delivered_per_second\": \(Int(Double(delivered) / seconds)), "
                + "\"cpu_seconds\": \(cpu), \"peak_kib\": \(Self.usage.ru_maxrss), "
                + "\"own_p50_us\": \(part(0.5, of: latencies.own)), \"own_p99_us\": \(part(0.99, of: latencies.own)), "
                + "\"other_p50_us\": \(part(0.5, of: latencies.others)), "
                + "\"other_p99_us\": \(part(0.99, of: latencies.others))}")
    }
}
