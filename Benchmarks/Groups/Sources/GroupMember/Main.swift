import Foundation
import Hosting

/// A member of a group that multicasts: as much as it can, to be measured, or at a rate, with what it sees written down.
@main
enum Main {
    static func main() async throws {
        guard let options = Options(Array(CommandLine.arguments.dropFirst())) else {
            print(Options.usage)
            exit(2)
        }
        var settings = HostSettings(cluster: "group", listening: options.listen)
        (settings.name, settings.stateDirectory) = (options.name, options.stateDirectory)
        let group = try await Group.join(
            settings, seeds: options.seeds,
            member: .init(
                order: options.order, guarantee: options.isUniform ? .uniform : .reliable,
                window: options.window), hasState: options.hasState)
        if options.record.isEmpty {
            try await Measurement(group, options).run()
        } else {
            try await RecordedRun(group, options).run()
        }
        await group.close()
    }
}

/// Calls `body` so many times a second, or again and again where `rate` is 0.
func `repeat`(
    _ rate: Double, until end: ContinuousClock.Instant, _ body: () async throws -> Void
) async throws {
    var next = ContinuousClock.now
    while ContinuousClock.now < end {
        try await body()
        guard rate > 0 else { continue }
        next += .seconds(1 / rate)
        // Thousands of tasks' timers a second would cost more than what is measured.
        let left = next - .now
        if left > .milliseconds(1) {
            try await Task.sleep(until: next)
        } else if left > .zero {
            usleep(UInt32(left / .microseconds(1)))
        }
    }
}
