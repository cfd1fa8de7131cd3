import Automata

/// Carries the `ChangeOrigin` of a command through the log, in a form that releases 0.2 and 0.3 apply correctly.
///
/// The envelope is an `ActingCommand` whose user cannot exist: the name is a marker byte, which is not UTF-8, followed by
/// the origin, and the revision of the rules is 0. An older member ignores that user wherever this release applies the
/// command without one. While etcd's authentication is enabled, both refuse a client's etcd command in an envelope.
/// Compaction and the cluster's own commands need no user, so they must never be put into one.
///
/// Older members open only one `ActingCommand`. The origins of commands that name an etcd user therefore travel in an
/// *origin list*: an entry that changes nothing and describes the proposals with the following numbers.
package enum OriginEnvelope {
    /// What precedes the command in an entry. The buffers point into the entry.
    package enum Contents {
        case none
        case origin(UnsafeRawBufferPointer)
        case list(UnsafeRawBufferPointer)
    }

    package static let maxListLength: Int = 1024

    private static let originMarker: UInt8 = 0xFF
    private static let listMarker: UInt8 = 0xFE

    package static func wrap(_ command: Command, from client: ClientLabel, at unixMilliseconds: Int64)
        -> Payload
    {
        let count: Int = ChangeOrigin.timeBytes + client.bytes.count
        return encode(command, marker: originMarker, count: count) { (bytes: inout [UInt8]) in
            bytes.appendBigEndian(unixMilliseconds)
            bytes.append(contentsOf: client.bytes)
        }
    }

    /// The origin list for these wrapped commands. An empty item repeats the one before it.
    package static func list(of wrapped: some Sequence<Payload>) -> Payload {
        var (items, last): ([UInt8], [UInt8]) = ([], [])
        for payload in wrapped {
            payload.withUnsafeBytes { (entry: UnsafeRawBufferPointer) in
                guard case .origin(let origin) = open(entry).contents,
                    !last.withUnsafeBytes({ compareBytes($0, origin) == 0 })
                else { return items.append(0) }
                last.replaceSubrange(0..., with: origin)
                items.appendString(last)
            }
        }
        return encode(FamilyLeaseExpiry(leases: []).command, marker: listMarker, count: items.count) {
            $0 += items
        }
    }

    @inline(__always)
    private static func encode(
        _ command: Command, marker: UInt8, count: Int, _ write: (inout [UInt8]) -> Void
    )
        -> Payload
    {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(12 + count + command.payload.count)
        withUnsafeBytes(of: (ActingCommand.space.rawValue, ActingCommand.version, ActingCommand.tag)) {
            bytes.append(contentsOf: $0)
        }
        bytes.appendNumber(UInt64(1 + count))
        bytes.append(marker)
        write(&bytes)
        withUnsafeBytes(of: (UInt8(0), command.space.rawValue, command.version)) {
            bytes.append(contentsOf: $0)
        }
        bytes.append(contentsOf: command.payload)
        return Payload(bytes)
    }

    /// `start` is the offset of the command, in the form of `EntryPayload`.
    package static func open(_ entry: UnsafeRawBufferPointer) -> (contents: Contents, start: Int) {
        guard isActing(entry) else { return (.none, 0) }
        var decoder = CommandDecoder(UnsafeRawBufferPointer(rebasing: entry[3...]))
        guard let name: UnsafeRawBufferPointer = try? decoder.borrowedString(),
            let marker: UInt8 = name.first,
            marker >= listMarker, (try? decoder.byte()) == 0
        else { return (.none, 0) }
        let body = UnsafeRawBufferPointer(rebasing: name[1...])
        return (marker == originMarker ? .origin(body) : .list(body), entry.count - decoder.remaining)
    }

    /// The command without its envelope. `namesUser` tells that it must not reach the log with one.
    package static func unwrap(_ payload: Payload) -> (command: Payload, namesUser: Bool)? {
        payload.withUnsafeBytes { (entry: UnsafeRawBufferPointer) in
            guard case (.origin, let start) = open(entry) else { return nil }
            return (payload[start..<entry.count], isActing(UnsafeRawBufferPointer(rebasing: entry[start...])))
        }
    }

    /// The entry with a later time in its origin, if it has one.
    package static func delay(_ payload: Payload, by span: TimeSpan) -> Payload {
        payload.withUnsafeBytes { (entry: UnsafeRawBufferPointer) in
            guard case .origin(let origin) = open(entry).contents, origin.count >= ChangeOrigin.timeBytes,
                let place = origin.baseAddress, let start = entry.baseAddress
            else { return payload }
            let time: Int64 = ChangeOrigin.time(of: origin) + Int64(span.nanoseconds / 1_000_000)
            var bytes = [UInt8](entry)
            bytes.withUnsafeMutableBytes {
                $0.storeBytes(of: time.bigEndian, toByteOffset: place - start, as: Int64.self)
            }
            return Payload(bytes)
        }
    }

    private static func isActing(_ entry: UnsafeRawBufferPointer) -> Bool {
        entry.count > 3 && entry[0] == ActingCommand.space.rawValue && entry[1] == ActingCommand.version
            && entry[2] == ActingCommand.tag
    }
}

/// Finds the origin of each entry of the log: in its envelope, or in the latest origin list of its proposer.
///
/// The lists are kept only in memory. If a member restarts between a list and its commands, those have no origin there.
package struct OriginResolver: Sendable {
    private struct List: Sendable {
        let process: ProcessID
        let number: UInt64
        let bytes: [UInt8]
        let origins: [Range<Int>]
    }

    private static let maxProposers: Int = 64

    private var lists: [List] = []

    package init() {}

    /// Calls `body` with the encoded origin of the entry, if it has one.
    package mutating func resolve(
        _ payload: Payload, number: UInt64, of process: ProcessID, _ body: (UnsafeRawBufferPointer?) -> Void
    ) {
        payload.withUnsafeBytes { (entry: UnsafeRawBufferPointer) in
            switch OriginEnvelope.open(entry).contents {
            case .origin(let origin): body(origin)
            case .list(let items):
                remember(items, number: number, of: process)
                body(nil)
            case .none:
                guard let list: List = lists.first(where: { $0.process == process }), number > list.number,
                    number - list.number <= UInt64(list.origins.count)
                else { return body(nil) }
                let range: Range<Int> = list.origins[Int(number - list.number) - 1]
                list.bytes.withUnsafeBytes { body(UnsafeRawBufferPointer(rebasing: $0[range])) }
            }
        }
    }

    private mutating func remember(_ items: UnsafeRawBufferPointer, number: UInt64, of process: ProcessID) {
        var decoder = CommandDecoder(items)
        var origins: [Range<Int>] = []
        while decoder.remaining > 0, let origin: UnsafeRawBufferPointer = try? decoder.borrowedString() {
            let end: Int = items.count - decoder.remaining
            origins.append(origin.isEmpty ? origins.last ?? 0..<0 : end - origin.count..<end)
        }
        lists.removeAll { $0.process == process }
        if lists.count >= Self.maxProposers { lists.removeFirst() }
        lists.append(List(process: process, number: number, bytes: [UInt8](items), origins: origins))
    }
}
