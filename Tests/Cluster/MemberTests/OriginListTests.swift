import Automata
import Coordination
import Testing

@testable import Member

@Suite("Origins of proposals") struct OriginListTests {
    @Test("commands of etcd users keep their origins, although one of them is refused before it is proposed")
    func users() throws {
        var desk = try MemberDesk { $0.limits.commandBytes = 200 }
        desk.member.recording = ChangeRecording(
            retention: ChangeJournal.Retention(milliseconds: 1 << 40, bytes: 1 << 20))
        try desk.write()
        for (token, name) in ["ann", "large", "", "bob"].enumerated() {
            let put = KeyValueCommand.put(
                PutOperation(
                    key: [UInt8(token + 1)], value: name == "large" ? [UInt8](repeating: 0, count: 300) : [])
            ).command
            let command =
                name.isEmpty
                ? put : ActingCommand(put, by: ActingUser(name: Array(name.utf8), rulesRevision: 1)).encoded
            let payload = OriginEnvelope.wrap(
                command, from: ClientLabel(address: "host\(token)", principal: name.utf8), at: 5)
            desk.tell(.requested(.command(payload), by: ClientToken(port: 1, token: UInt64(token))))
        }
        try desk.write()
        var recorded: [String] = []
        try desk.store.read {
            try JournalReader($0).visit(after: 1) {
                recorded.append(
                    "\($0.key[0]) \($0.origin.client?.address ?? "") \($0.origin.client?.principal ?? "")")
            }
        }
        #expect(recorded.sorted() == ["1 host0 ann", "3 host2 ", "4 host3 bob"])
        #expect(desk.answers.map(\.token).sorted() == [0, 1, 2, 3])
        #expect(desk.member.proposals.count == 0)
    }
}
