import Coordination
import Testing

@testable import ZooKeeperDialect

/// Requests that no client library sends. Where nothing else is said, Apache's server 3.8.0 has been asked the same.
@Suite("Requests that are none") struct RequestFaultTests {
    private func request(_ opcode: Opcode, _ record: String) throws(RequestFault) -> ZooKeeperRequest {
        try request(opcode.rawValue, bytes(hex: record))
    }

    private func request(_ opcode: Int32, _ record: [UInt8]) throws(RequestFault) -> ZooKeeperRequest {
        try read(record) { reader throws(RequestFault) in
            try ZooKeeperRequest(opcode: opcode, reading: &reader)
        }
    }

    private static let path = "000000022f61"
    /// No data, and everything allowed to everybody.
    private static let open = "ffffffff 00000001 0000001f 00000005776f726c64 00000006616e796f6e65"
    private static let end = "ffffffff 01 ffffffff"
    private func header(_ opcode: Opcode) -> String {
        "000000" + (opcode.rawValue < 16 ? "0" : "") + String(opcode.rawValue, radix: 16) + "00ffffffff"
    }

    @Test("an opcode that is none is said to be unimplemented, and ends the connection")
    func unknownOpcode() {
        for opcode: Int32 in [0, 10, 23, 99, 108, -1, -2, -10, .max, .min] {
            #expect(throws: RequestFault.unknownOpcode) { try request(opcode, bytes(hex: Self.path)) }
        }
        // Of a check that stands alone 3.8.0 says nothing at all, and 3.9 this.
        #expect(throws: RequestFault.unknownOpcode) { try request(.check, Self.path + "ffffffff") }
        #expect(RequestFault.unknownOpcode.error.rawValue == -6)
        #expect(RequestFault.unknownOpcode.ending == .closesAfterReply)
    }

    @Test(
        "a record that ends too early is a marshalling error",
        arguments: Exchange.all.filter {
            ![.auth, .ping, .closeSession, .whoAmI].contains($0.request.opcode)
        }
    )
    func truncated(_ exchange: Exchange) {
        let record = exchange.asked[8...]
        for count in 0..<record.count {
            #expect(throws: RequestFault.malformed, "\(count) of \(record.count) bytes") {
                try request(exchange.request.opcode.rawValue, Array(record.prefix(count)))
            }
        }
        #expect(RequestFault.malformed.error.rawValue == -5)
        #expect(RequestFault.malformed.ending == .staysOpen)
    }

    @Test("what cannot be read of who a client is ends the connection without a word")
    func credentials() {
        #expect(throws: RequestFault.malformedCredentials) { try request(.auth, "") }
        #expect(throws: RequestFault.malformedCredentials) {
            try request(.auth, "00000000 00000006646967657374")
        }
        #expect(throws: RequestFault.malformedCredentials) { try request(.sasl, "") }
        #expect(RequestFault.malformedCredentials.ending == .closesAtOnce)
    }

    @Test("a path that is null, a mode and a kind that are none are marshalling errors")
    func noValue() {
        #expect(throws: RequestFault.malformed) { try request(.getData, "ffffffff00") }
        #expect(throws: RequestFault.malformed) { try request(.create, "ffffffff" + Self.open + "00000000") }
        #expect(throws: RequestFault.malformed) { try request(.addWatch, Self.path + "00000002") }
        #expect(throws: RequestFault.malformed) { try request(.removeWatches, Self.path + "00000009") }
        #expect(throws: RequestFault.malformed) { try request(.setWatches, "0000000000000000 ffffffff") }
    }

    @Test("deleteContainer is a delete, so that ACLs apply to it")
    func deleteContainer() throws {
        #expect(try request(.deleteContainer, Self.path) == request(.delete, Self.path + "ffffffff"))
        #expect(throws: RequestFault.malformed) { try request(.deleteContainer, "") }
    }

    @Test("a null list of access, and a null name in one, are left for the tree to refuse")
    func nullAccess() throws {
        let none = TreeOperation.Create(path: bytes("/a"), data: nil, access: [])
        #expect(
            try request(.create, Self.path + "ffffffff ffffffff 00000000")
                == .change(WantedChange(operation: .create(none))))
        // So does the client in Python say "auth" of itself.
        let own = TreeOperation.setAccess(
            bytes("/a"), [AccessEntry(.all, ClientIdentity("auth", ""))], version: nil)
        #expect(
            try request(.setACL, Self.path + "00000001 0000001f 0000000461757468 ffffffff ffffffff")
                == .change(WantedChange(operation: own)))
    }

    @Test("a null path to write to is left for the tree to refuse")
    func nullPath() throws {
        let write = TreeOperation.setData([], nil, version: 0)
        #expect(
            try request(.setData, "ffffffff ffffffff 00000000") == .change(WantedChange(operation: write)))
    }

    @Test("bytes behind a record are passed over")
    func trailing() throws {
        #expect(try request(.getACL, Self.path + "7a7a7a") == .getACL(bytes("/a")))
        #expect(try request(.multi, Self.end + "7a7a7a") == .multi([]))
    }

    @Test(
        "flags say the kind of a node, as far as the opcode makes such nodes",
        arguments: [
            (.create, 0, .persistent), (.create, 1, .ephemeral), (.create, 2, .persistent),
            (.create, 3, .ephemeral), (.create2, 3, .ephemeral), (.createContainer, 4, .container),
            (.createContainer, 0, .container), (.createTTL, 5, .timed(7)), (.createTTL, 6, .timed(7)),
            (.create, 5, nil), (.create, 6, nil), (.create, 7, nil), (.create, -1, nil), (.create2, 5, nil),
            (.createContainer, 5, nil), (.createTTL, 0, nil), (.createTTL, 4, nil), (.createTTL, 7, nil),
        ] as [(Opcode, Int32, NodeKind?)])
    func flags(_ opcode: Opcode, _ flags: Int32, _ kind: NodeKind?) throws {
        #expect(NodeKind(opcode, flags: flags, lifetime: opcode == .createTTL ? 7 : nil) == kind)
        var record = bytes(hex: Self.path + Self.open)
        record.appendBigEndian(flags)
        if opcode == .createTTL { record.appendBigEndian(7 as Int64) }
        guard let kind else {
            #expect(throws: RequestFault.badArguments) { try request(opcode.rawValue, record) }
            return
        }
        let node = TreeOperation.Create(
            path: bytes("/a"), data: nil, kind: kind, isSequential: [2, 3, 6].contains(flags))
        #expect(
            try request(opcode.rawValue, record)
                == .change(WantedChange(operation: .create(node), wantsStat: opcode != .create)))
    }

    @Test("a time to live is from one millisecond to 40 bits of them")
    func lifetimes() {
        let longest: Int64 = 0xFF_FFFF_FFFF
        #expect(NodeKind(.createTTL, flags: 5, lifetime: longest) == .timed(longest))
        for none in [0, -1, longest + 1, .max, .min] {
            #expect(NodeKind(.createTTL, flags: 5, lifetime: none) == nil)
        }
        #expect(RequestFault.badArguments.error.rawValue == -8)
        #expect(RequestFault.badArguments.ending == .staysOpen)
    }

    @Test("a multi holds changes, a multiRead reads, and neither holds both")
    func mixed() {
        let delete = header(.delete) + Self.path + "ffffffff"
        let getData = header(.getData) + Self.path + "00"
        #expect(throws: RequestFault.mixedKinds) { try request(.multi, delete + getData + Self.end) }
        #expect(throws: RequestFault.mixedKinds) { try request(.multi, getData + Self.end) }
        #expect(throws: RequestFault.mixedKinds) { try request(.multiRead, getData + delete + Self.end) }
        #expect(RequestFault.mixedKinds.error.rawValue == -5)
        for other in [Opcode.setACL, .exists, .sync, .deleteContainer, .multi] {
            let operation = header(other) + Self.path + "ffffffff ffffffff"
            #expect(throws: RequestFault.malformed) { try request(.multi, operation + Self.end) }
            #expect(throws: RequestFault.malformed) { try request(.multiRead, operation + Self.end) }
        }
        #expect(throws: RequestFault.malformed) { try request(.multi, delete) }
    }

    @Test("in a multi, unknown flags fail the request, and a TTL mode without a TTL fails its operation")
    func flagsInMulti() throws {
        let create = header(.create) + Self.path + Self.open
        #expect(throws: RequestFault.malformed) { try request(.multi, create + "00000009" + Self.end) }
        let changes = try request(.multi, create + "00000000" + create + "00000005" + Self.end)
        #expect(
            changes
                == .multi([
                    WantedChange(operation: .create(.init(path: bytes("/a"), data: nil))),
                    WantedChange(operation: .create(.init(path: [], access: []))),
                ]))
    }
}
