import NIOCore
import Synchronization
import Testing

@testable import Endpoints

@Suite("The audit log") struct AuditLogTests {
    private let event = AuditEvent(api: "etcd", action: "log in", address: "127.0.0.1")

    @Test("a flood of failures is cut off and counted, and hides no entry of another kind")
    func rateLimit() {
        let entries = Mutex<[AuditLog.Entry]>([])
        let log = AuditLog { entry in entries.withLock { $0.append(entry) } }
        let start = NIODeadline.uptimeNanoseconds(1)
        for _ in 0..<AuditLog.entriesPerSecond + 7 { log.failed(event, because: "refused", at: start) }
        log.succeeded(event)
        log.clientChanged(event, at: start)
        log.loginFailed(event, because: "wrong password", at: start)
        log.failed(event, because: "refused", at: start + .seconds(1))
        let written = entries.withLock { $0 }
        #expect(written.count == AuditLog.entriesPerSecond + 4)
        #expect(written.suffix(4).map(\.failure) == [nil, nil, "wrong password", "refused"])
        #expect(written.suffix(3).map(\.omitted) == [0, 0, 7])
    }

    @Test("a name from a client stays on one line, inside its quotes, and short")
    func quoting() {
        #expect(AuditEvent.quoted("a\n\"b\"\u{2028}ü") == #""a\n\"b\"\u{2028}ü""#)
        #expect(AuditEvent.quoted(String(repeating: "x", count: 10_000)).count == 203)
    }
}
