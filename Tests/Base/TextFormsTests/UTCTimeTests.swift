import Glibc
import Testing
import TextForms

@Suite("UTC times") struct UTCTimeTests {
    @Test("each format writes the example of its documentation")
    func formats() {
        let time = UTCTime(unixSeconds: 1_767_366_245)
        #expect(time.rfc3339 == "2026-01-02T15:04:05Z")
        #expect(time.rfc3339(fraction: 7, digits: 3) == "2026-01-02T15:04:05.007Z")
        #expect(time.rfc3339(fraction: 999_999, digits: 6) == "2026-01-02T15:04:05.999999Z")
        #expect(time.compact == "20260102T150405Z")
        #expect(time.http == "Fri, 02 Jan 2026 15:04:05 GMT")
        #expect(time.java == "Fri Jan 02 15:04:05 UTC 2026")
    }

    @Test(
        "the calendar is that of the C library", arguments: [1600, 1900, 1969, 2000, 2027, 2100, 2400, 9996])
    func calendar(year: Int) {
        let start: Int = UTCTime.unixSeconds(year: year, month: 1, day: 1, hour: 0, minute: 0, second: 0)
        // The step is shorter than a day, so that every day of three years occurs.
        for var seconds in stride(from: start - 1, to: start + 3 * 366 * 86_400, by: 80_021) {
            var (fields, buffer) = (tm(), [CChar](repeating: 0, count: 64))
            gmtime_r(&seconds, &fields)
            let count: Int = strftime(&buffer, 64, "%a, %d %b %Y %H:%M:%S GMT", &fields)
            let time = UTCTime(unixSeconds: seconds)
            #expect(time.http == String(decoding: buffer[..<count].map { UInt8($0) }, as: UTF8.self))
            #expect(UTCTime.unixSeconds(compact: time.compact) == seconds)
        }
    }

    @Test("the extreme seconds do not overflow")
    func extremes() {
        #expect(UTCTime(unixSeconds: .max).rfc3339 == "292277026596-12-04T15:30:07Z")
        #expect(UTCTime(unixSeconds: .min).rfc3339 == "-292277022657-01-27T08:29:52Z")
    }

    @Test("a field beyond its range carries into the next larger one")
    func carry() {
        let seconds: Int = UTCTime.unixSeconds(
            year: 2025, month: 14, day: 31, hour: 23, minute: 59, second: 60)
        #expect(UTCTime(unixSeconds: seconds).rfc3339 == "2026-03-04T00:00:00Z")
    }

    @Test(
        "a compact time that does not exist or is written differently is refused",
        arguments: [
            "", "20260229T000000Z", "20261301T000000Z", "20260101T240000Z", "20260101 000000Z",
            "2026+101T000000Z",
            "20260101T000000Z0", "20260101T00000é",
        ])
    func malformed(text: String) { #expect(UTCTime.unixSeconds(compact: text) == nil) }
}
