import CommandSupport
import ConsulCLI
import Testing

@testable import ServerConfiguration

@Suite("Typed accessors of flags") struct FlagAccessorTests {
    private func values(_ arguments: String...) throws -> FlagValues {
        try FlagValues(arguments: arguments, environment: [:], prefix: "SYNOD", read: nil)
    }

    @Test("a flag that is not given has its default, unless the reader asks only for a given value")
    func defaults() throws {
        #expect(try values().isTrue("auto-restore-votes"))
        #expect(try values().givenBool("auto-restore-votes") == nil)
        #expect(try values("--auto-restore-votes=F").givenBool("auto-restore-votes") == false)
        #expect(try values().duration("dead-member-timeout") == .seconds(15))
        #expect(try values().nonemptyText("wal-dir") == nil)
    }

    @Test("a size is read in bytes, and an integer outside its range is refused with the range")
    func integers() throws {
        let given = try values("--max-request-bytes=2MB", "--auth-token-ttl=0", "--snapshot-count=4294967296")
        #expect(try given.number("max-request-bytes") == 2 << 20)
        #expect(throws: UsageError(message: "--auth-token-ttl must be from 1 to 9 seconds")) {
            try given.integer("auth-token-ttl", in: 1...9, unit: "seconds")
        }
        #expect(throws: UsageError(message: "--auth-token-ttl must be at least 1")) {
            try given.number("auth-token-ttl", atLeast: 1)
        }
        let tooLarge = "--snapshot-count=4294967296 is too large; the maximum is 4294967295"
        #expect(throws: UsageError(message: tooLarge)) { try given.number("snapshot-count") }
    }

    @Test("zero turns a period off, and a negative or too short duration is refused")
    func durations() throws {
        let given = try values("--history-retention=0", "--archive-interval=999ms", "--scrub-interval=-1s")
        #expect(try given.period("history-retention") == .zero)
        #expect(given.positiveDuration("history-retention") == nil)
        #expect(given.positiveTimeSpan("scrub-interval") == nil)
        #expect(throws: UsageError(message: "--archive-interval must be 0, or at least 1s")) {
            try given.period("archive-interval")
        }
        #expect(throws: UsageError(message: "--scrub-interval must not be negative")) {
            try given.timeSpan("scrub-interval")
        }
    }

    @Test("the Consul CLI reads the last value of a flag, and names the flag with one dash")
    func consul() throws {
        let line = VerbLine(given: [("days", "5"), ("days", "0")], words: [])
        #expect(try line.integer("n", in: 1...9, default: 3) == 3)
        #expect(throws: UsageError(message: "-days must be from 1 to 9")) {
            try line.integer("days", in: 1...9, default: 3)
        }
    }
}
