import Coordination
import Testing

@Suite("Commands of the tree as bytes") struct TreeWireTests {
    private func decode(_ payload: [UInt8]) throws -> TreeCommand {
        try TreeCommand(decoding: payload, version: 1)
    }

    @Test("random commands come back as they were")
    func roundTrips() throws {
        var commands = RandomTreeCommands(seed: 1)
        for _ in 1...3000 {
            let command = commands.command(after: NaiveTree())
            #expect(try decode(command.encoded()) == command)
        }
    }

    /// Logs and checkpoints of running clusters hold these bytes.
    @Test("the bytes of version 1 stay as they are")
    func bytesOfVersion1() {
        var actor = TreeActor(session: SessionID(3), attachment: 4, identities: [ClientIdentity("ip", "::")])
        (actor.isSuperuser, actor.number, actor.predecessor) = (true, 6, 5)
        let access = [AccessEntry([.read, .administer], ClientIdentity("a", "b"))]
        let create = TreeOperation.Create(
            path: bytes("/n"), data: nil, access: access, kind: .timed(300), isSequential: true)
        var request = TreeChangeRequest(
            [.create(create), .delete(bytes("/d"), version: nil)], by: actor, at: 200)
        request.enforcesQuotas = true
        let expected: [(TreeCommand, [UInt8])] = [
            (.openSession(milliseconds: 300, password: [7, 8]), [1, 0xAC, 2, 2, 7, 8]),
            (.resumeSession(SessionID(1), milliseconds: 2, password: []), [2, 1, 2, 0]),
            (.closeSession(SessionID(1), attachment: 2), [3, 1, 2]),
            (
                .change(request),
                [4, 3, 0xC8, 1, 3, 4, 1, 2, 105, 112, 2, 58, 58, 6, 5, 2]
                    + [1, 2, 47, 110, 7, 0, 1, 17, 1, 97, 1, 98, 0xAC, 2] + [2, 2, 47, 100, 0]
            ),
            (.collect([bytes("/c")], at: 5), [5, 1, 2, 47, 99, 5]),
            (.mirror([47]), [6, 1, 47]),
            (.configure([47], at: 5), [7, 1, 47, 5]),
        ]
        for (command, bytes) in expected { #expect(command.encoded() == bytes, "\(command)") }
        let operations: [(TreeOperation, [UInt8])] = [
            (.setData([47], [9], version: 1), [3, 1, 47, 1, 1, 9, 1, 1]),
            (.setAccess([47], access, version: nil), [4, 1, 47, 1, 17, 1, 97, 1, 98, 0]),
            (.check([47], version: -1), [5, 1, 47, 1] + [UInt8](repeating: 0xFF, count: 9) + [1]),
            (.collect([47]), [6, 1, 47]),
        ]
        for (operation, bytes) in operations {
            let request = TreeChangeRequest(
                [operation], by: TreeActor(session: SessionID(0), attachment: 0), at: 0)
            #expect(
                TreeCommand.change(request).encoded() == [4, 0, 0, 0, 0, 0, 0, 0, 1] + bytes, "\(operation)")
        }
    }

    @Test("another version is refused by its number")
    func version() {
        let payload = TreeCommand.closeSession(SessionID(1), attachment: 1).encoded()
        #expect(throws: CommandDecodingError.unknownVersion(2)) {
            try TreeCommand(decoding: payload, version: 2)
        }
    }

    @Test("a command that is cut short, or goes on, is refused")
    func cut() {
        var commands = RandomTreeCommands(seed: 2)
        for _ in 1...300 {
            let encoded = commands.command(after: NaiveTree()).encoded()
            for count in 0..<encoded.count {
                #expect(throws: CommandDecodingError.self) { try decode(Array(encoded[..<count])) }
            }
            #expect(throws: CommandDecodingError.self) { try decode(encoded + [0]) }
        }
    }

    /// What passes for a command is also applied: no member may fall over it.
    @Test("bytes that are changed or made up are refused, or are a command that a tree answers")
    func fuzz() throws {
        var commands = RandomTreeCommands(seed: 3)
        let tree = try TreeHarness()
        var accepted = 0
        for _ in 1...20_000 {
            var encoded = commands.command(after: NaiveTree()).encoded()
            for _ in 0...commands.numbers.below(3) {
                encoded[commands.numbers.below(encoded.count)] = UInt8(
                    truncatingIfNeeded: commands.numbers.next())
            }
            if commands.numbers.chance(20) {
                encoded = (0..<commands.numbers.below(40)).map { _ in UInt8(commands.numbers.below(8)) }
            }
            guard let command = try? decode(encoded) else { continue }
            #expect(try decode(command.encoded()) == command)
            try tree.apply(command)
            accepted += 1
        }
        #expect(accepted > 1000)
    }

    @Test("lengths beyond the end are refused without taking memory")
    func hostile() {
        let huge: [UInt8] = [0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0x7F]
        for start: [UInt8] in [[1, 0], [4, 0, 0, 0, 0, 0, 0], [4, 0, 0, 0, 0, 0, 0, 0], [5]] {
            #expect(throws: CommandDecodingError.truncated) { try decode(start + huge) }
        }
    }
}
