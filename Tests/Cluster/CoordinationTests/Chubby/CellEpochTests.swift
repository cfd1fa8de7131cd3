import Automata
import ChubbyProtocol
import Testing

@testable import Coordination

@Suite("Late messages of an earlier epoch") struct CellEpochTests {
    @Test("an acknowledgement of the previous epoch does not let a write pass a client that still caches")
    func lateAcknowledgement() throws {
        let cell = try TestCell()
        let (writer, cacher) = (try cell.client(), try cell.client())
        let file = try cell.open("/f", by: writer)
        #expect(try cell.open("/f", by: cacher) { $0.caches = true }.isCacheable)
        let oldCaller = cacher.caller
        cacher.isSilent = true
        try cell.failOver()
        let write = try cell.begin(.setContents, by: writer, file)
        try cell.keepAlive(cacher) { ($0.caller, $0.number, $0.acknowledged) = (oldCaller, 0, 5) }
        #expect(cell.answers[write] == nil)
        cacher.isSilent = false
        try cell.keepAlive(cacher)
        #expect(cacher.notices.map(\.kind) == [.failOver])
        #expect(try cell.answers[write]?.get() != nil)
    }
}
