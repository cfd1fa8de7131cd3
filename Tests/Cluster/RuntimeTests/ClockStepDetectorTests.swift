import Automata
import Testing

@testable import Runtime

@Suite("A step of the wall clock") struct ClockStepDetectorTests {
    @Test(
        "counts for an hour if it goes forward by a minute or more",
        arguments: [Int64(-100_000), 59, 60, 100_000])
    func step(seconds: Int64) {
        var detector = ClockStepDetector()
        let found = [Int64(0), 90_000, 93_599, 93_600].map {
            detector.hasSteppedRecently(
                unixMilliseconds: (1_800_000_000 + $0 + ($0 > 0 ? seconds : 0)) * 1000,
                at: Instant.zero + .seconds(UInt64($0)))
        }
        #expect(found == [false, seconds >= 60, seconds >= 60, false])
    }
}
