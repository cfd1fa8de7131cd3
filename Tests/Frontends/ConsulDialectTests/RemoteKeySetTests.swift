import Endpoints
import NIOCore
import Testing

@testable import ConsulDialect

@Suite("The age of a fetched key set") struct RemoteKeySetTests {
    @Test(
        "keys outlast a failing URL for less than an hour by either clock",
        arguments: [(3599, 3599, true), (3600, 0, false), (0, 3600, false), (3600, -7200, false)]
            as [(Int64, Int64, Bool)])
    func failingURL(monotonicSeconds: Int64, wallSeconds: Int64, isTrusted: Bool) throws {
        let key: String = Base64URL.encode([UInt8](repeating: 1, count: 32))
        let keys = try WebKeySet(json: Array(#"{"keys":[{"kty":"OKP","crv":"Ed25519","x":"\#(key)"}]}"#.utf8))
        let start = RemoteKeySets.ClockReading(monotonic: .uptimeNanoseconds(1), unixSeconds: 10_000)
        let now = RemoteKeySets.ClockReading(
            monotonic: start.monotonic + .seconds(monotonicSeconds), unixSeconds: UInt64(10_000 + wallSeconds)
        )
        var entry = RemoteKeySets.Entry()
        entry.record(keys, fetchedAt: start)
        entry.record(nil, fetchedAt: now)
        let header: String = Base64URL.encode(Array("{}".utf8))
        #expect(entry.trustedKeys(at: now).candidates(for: header).count == (isTrusted ? 1 : 0))
    }
}
