import Testing
import TextForms

@Suite("Durations at their limits") struct DurationTests {
    @Test(
        "parsing is exact up to both ends of the range",
        arguments: [
            ("9223372036854775807ns", .max), ("2562047h47m16.854775807s", .max),
            ("-9223372036854775808ns", .min), ("-2562047h47m16.854775808s", .min),
            ("9007199254740993ns", 9_007_199_254_740_993),
            ("0.3333333333333333333333333h", 1_199_999_999_999),
            (".5s", 500_000_000), ("5.s", 5_000_000_000), ("1.9ns", 1), ("+1µs1μs", 2_000), ("-0", 0),
            ("9223372036854775808ns", nil), ("-9223372036854775809ns", nil), ("2562048h", nil),
            ("9223372036854775807ns1ns", nil), ("18446744073709551615h", nil),
            ("18446744073709551616ns", nil),
            (".s", nil), ("-", nil), ("1.2.3s", nil),
        ] as [(String, Int64?)])
    func parsing(text: String, nanoseconds: Int64?) { #expect(GoDuration.nanoseconds(text) == nanoseconds) }

    @Test("both ends of the range are printed")
    func printing() {
        #expect(GoDuration.text(.min) == "-2562047h47m16.854s")
        #expect(GoDuration.text(.max) == "2562047h47m16.854s")
        #expect(GoDuration.text(-1) == "0s")
    }

    @Test(
        "a token with the smallest ExpirationTTL is refused",
        arguments: ["-9223372036854775808", #""-9223372036854775808ns""#])
    func tokenLifetime(value: String) throws {
        let world = try ConsulWorld { settings in
            settings.access.isOn = true
            settings.access.managementToken = "root"
        }
        let answer = try world.ask("PUT", "/v1/acl/token?token=root", #"{"ExpirationTTL":\#(value)}"#)
        #expect(answer.status == 500 && answer.body.contains("cannot be less than 1m0s"))
    }
}
