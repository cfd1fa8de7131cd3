import Automata
import GroupCommunication
import Testing

@Suite("Payloads that travel together") struct PackedPayloadsTests {
    @Test("they come out as they went in, empty ones and none too")
    func roundTrip() {
        for payloads in [[], ["a"], ["", "one", "", "twenty and two bytes"]].map({ $0.map { Payload($0) } }) {
            let packed = PackedPayloads(payloads)
            let arrived = PackedPayloads(Payload(packed.whole.bytes))
            #expect(
                arrived == packed && arrived?.count == payloads.count && arrived.map(Array.init) == payloads)
        }
    }

    @Test("bytes that nobody has put together are none")
    func nonsense() {
        let whole = PackedPayloads([Payload("one"), Payload("two")]).whole
        for count in 0..<whole.count { #expect(PackedPayloads(whole[0..<count]) == nil) }
        #expect(PackedPayloads(Payload(whole.bytes + [0])) == nil)
        #expect(PackedPayloads(Payload([UInt8](repeating: 255, count: 20))) == nil)
    }

    @Test("they have the bytes of a list, which members of earlier versions read")
    func bytes() {
        let payloads = [Payload("one"), Payload(""), Payload("three")]
        var form = ByteForm()
        form.append(payloads) { $0.append($1) }
        #expect(PackedPayloads(payloads).whole.bytes == form.bytes)
    }
}
