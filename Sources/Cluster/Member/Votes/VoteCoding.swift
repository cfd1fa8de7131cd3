import Automata
import Paxos
import Replica

// The wire form of `VoteReport`, and the stored form of `VoteRecord`.

extension VoteReport {
    package func encode(into bytes: inout [UInt8]) {
        bytes.put(disk?.rawValue) { $0.appendNumber($1) }
        bytes.appendNumber(challenge)
        bytes.put(position) { $0.put($1) }
        bytes.put(response) { $0.appendNumber($1) }
        bytes.put(remembered) { $0.put($1) }
        bytes.append(wantsReply ? 1 : 0)
        bytes.put(landmarks)
        bytes.put(conflict) { $0.put($1) }
    }

    /// Throws `WireError`.
    package init(decoding bytes: UnsafeRawBufferPointer) throws {
        var reader = VoteReader(bytes)
        disk = try reader.optional { DiskID(try $0.number()) }
        challenge = try reader.number()
        position = try reader.optional { try $0.votePosition() }
        response = try reader.optional { try $0.number() }
        remembered = try reader.optional { try $0.mark() }
        wantsReply = try reader.isSet()
        landmarks = try reader.landmarks()
        conflict = try reader.optional { try $0.conflict() }
        try reader.end()
    }
}

extension VoteRecord {
    package func encode(into bytes: inout [UInt8]) {
        // Release 0.5 lists its own starts here.
        bytes.appendNumber(0)
        bytes.appendNumber(UInt64(peers.count))
        for peer: Peer in peers {
            bytes.appendNumber(peer.process.rawValue)
            bytes.put(peer.mark)
        }
        bytes.put(landmarks)
        bytes.put(conflict) { $0.put($1) }
    }

    /// Throws `WireError`.
    package init(decoding bytes: UnsafeRawBufferPointer) throws {
        var reader = VoteReader(bytes)
        let starts: [VoteMark] = try reader.list(limit: Self.limit) { try $0.mark() }
        peers = try reader.list(limit: Self.limit) { Peer(process: try $0.member(), mark: try $0.mark()) }
        landmarks = try reader.landmarks()
        // That release does not mark the gaps in its landmarks.
        if !starts.isEmpty { landmarks = Landmarks(Array(landmarks.all.suffix(1))) }
        conflict = try reader.optional { try $0.conflict() }
        try reader.end()
    }
}

extension [UInt8] {
    fileprivate mutating func put<Value>(_ value: Value?, by write: (inout [UInt8], Value) -> Void) {
        append(value == nil ? 0 : 1)
        if let value { write(&self, value) }
    }

    fileprivate mutating func put(numbers: UInt64...) {
        for number: UInt64 in numbers { appendNumber(number) }
    }

    fileprivate mutating func put(_ position: VotePosition) {
        put(numbers: position.promised.round, position.promised.process.rawValue, position.slot.rawValue)
    }

    fileprivate mutating func put(_ mark: VoteMark) {
        put(mark.disk?.rawValue) { $0.appendNumber($1) }
        appendNumber(mark.run)
        put(mark.position)
    }

    fileprivate mutating func put(_ landmarks: Landmarks) {
        appendNumber(UInt64(landmarks.all.count))
        for landmark: Landmark in landmarks.all {
            appendNumber(landmark.slot.rawValue)
            put(landmark.proposal) { $0.put(numbers: $1.process.rawValue, $1.number) }
        }
    }

    fileprivate mutating func put(_ conflict: LogConflict) {
        switch conflict {
        case .differentEntries(let slot, let one, let other):
            put(numbers: 1, slot.rawValue, one.rawValue, other.rawValue)
        case .votedAfterRollback(let member, let witness): put(numbers: 2, member.rawValue, witness.rawValue)
        }
    }
}

private typealias VoteReader = ByteReader<WireError>

extension ByteReader where Failure == WireError {
    fileprivate mutating func isSet() throws -> Bool {
        let flag: UInt8 = try byte()
        guard flag <= 1 else { throw WireError.unknownTag(flag) }
        return flag == 1
    }

    fileprivate mutating func optional<Value>(_ read: (inout Self) throws -> Value) throws -> Value? {
        try isSet() ? try read(&self) : nil
    }

    fileprivate mutating func list<Value>(limit: Int, _ read: (inout Self) throws -> Value) throws -> [Value]
    {
        let length: UInt64 = try number()
        guard length <= limit else { throw WireError.malformed }
        return try elements(length, read)
    }

    fileprivate mutating func member() throws -> ProcessID { ProcessID(try number()) }

    fileprivate mutating func votePosition() throws -> VotePosition {
        VotePosition(promised: Ballot(round: try number(), process: try member()), slot: Slot(try number()))
    }

    fileprivate mutating func mark() throws -> VoteMark {
        VoteMark(
            disk: try optional { DiskID(try $0.number()) }, run: try number(), position: try votePosition())
    }

    fileprivate mutating func landmarks() throws -> Landmarks {
        Landmarks(try list(limit: Landmarks.limit) { try $0.landmark() })
    }

    private mutating func landmark() throws -> Landmark {
        Landmark(
            slot: Slot(try number()),
            proposal: try optional { ProposalID(process: try $0.member(), number: try $0.number()) })
    }

    fileprivate mutating func conflict() throws -> LogConflict {
        switch try byte() {
        case 1: return .differentEntries(Slot(try number()), try member(), try member())
        case 2: return .votedAfterRollback(try member(), witness: try member())
        case let tag: throw WireError.unknownTag(tag)
        }
    }
}
