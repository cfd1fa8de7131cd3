/// Changes of an etcd that a migration follows. They keep the revisions and versions that they have there.
package struct KeyValueCopy {
    fileprivate enum Tag: UInt8 {
        case put, delete, leases, advance, compact, finish
    }

    private var encoder = CommandEncoder(capacity: 256)

    package init() {}

    package var byteCount: Int { encoder.bytes.count }
    package var item: MigrationItem { MigrationItem(copy: encoder.bytes, of: .keyValue) }

    /// Events come in order, and those of one revision in one copy. Throws `CheckpointError` for a number out of range.
    package mutating func add(_ event: Change) throws {
        for number: Int64 in [event.revision, event.created, event.version] {
            try ImportedNumber.check(number, "revision or version")
        }
        guard !event.key.isEmpty else { throw CheckpointError(.damaged, "an event without a key") }
        write(event.kind == .put ? .put : .delete, event.revision)
        encoder.write(event.key)
        guard event.kind == .put else { return }
        encoder.write(event.value)
        for number: Int64 in [event.created, event.version, event.lease] { encoder.write(number) }
    }

    /// Replaces all leases. The keys of a lease that ends have their own events.
    package mutating func set(leases: [(id: LeaseID, seconds: Int64)]) {
        write(.leases, 0)
        encoder.write(leases) { (encoder: inout CommandEncoder, lease: (id: LeaseID, seconds: Int64)) in
            encoder.write(lease.id.rawValue)
            encoder.write(lease.seconds)
        }
    }

    package mutating func advance(to revision: Int64) throws {
        try ImportedNumber.check(revision, "revision")
        write(.advance, revision)
    }

    package mutating func compact(at revision: Int64) { write(.compact, revision) }

    /// Grants the leases that keys refer to but that were never copied, so that those keys can expire.
    package mutating func finish() { write(.finish, 0) }

    private mutating func write(_ tag: Tag, _ number: Int64) {
        encoder.write(tag.rawValue)
        encoder.write(number)
    }
}

extension KeyValueSpace {
    private static let unknownLeaseSeconds: UInt64 = 60

    public mutating func applyCopy(_ payload: UnsafeRawBufferPointer, in turn: inout Turn) throws {
        var decoder = CommandDecoder(payload)
        while decoder.remaining > 0 {
            let tag: KeyValueCopy.Tag? = KeyValueCopy.Tag(rawValue: try decoder.byte())
            let revision: Int64 = try decoder.signedNumber()
            switch tag {
            case .put?:
                let event = Change(
                    .put, try decoder.string(), try decoder.string(), of: .keyValue, at: revision,
                    created: try decoder.signedNumber(), version: try decoder.signedNumber(),
                    lease: try decoder.signedNumber())
                try writer.copy(event, in: &turn)
            case .delete?:
                try writer.copy(Change(.delete, try decoder.string(), of: .keyValue, at: revision), in: &turn)
            case .leases?:
                try replaceLeases(
                    try decoder.elements { (LeaseID(try $0.signedNumber()), try $0.signedNumber()) },
                    in: &turn)
            case .advance?: try turn.advance(to: revision)
            case .compact?:
                if revision > turn.compactRevision, revision <= turn.revision {
                    try turn.compact(at: revision)
                }
            case .finish?: try grantUnknownLeases(in: &turn)
            case nil: throw CommandDecodingError.malformed
            }
        }
    }

    private func replaceLeases(_ leases: [(LeaseID, Int64)], in turn: inout Turn) throws {
        let known: [(id: LeaseID, seconds: Int64)] = try KeyValueReader(turn.transaction).leases()
        try turn.allowance?.spend(5 * (known.count + leases.count))
        for lease in known { try turn.revoke(lease.id) }
        for (lease, seconds) in leases where lease.rawValue != 0 {
            try turn.grant(lease, for: .seconds(UInt64(min(max(seconds, 0), Ledger.longestLeaseSeconds))))
        }
    }

    private func grantUnknownLeases(in turn: inout Turn) throws {
        var start: [UInt8] = [0]
        while true {
            try turn.allowance?.spend(5)
            let cursor: any OrderedCursor = try turn.transaction.sharedCursor(in: .attachment)
            guard try cursor.seek(atOrAfter: start) else { return }
            let number: UInt64 = cursor.key.bigEndian(UInt64.self, at: 0)
            let lease = LeaseID(Int64(bitPattern: number))
            if try LedgerReader(turn.transaction).span(of: lease) == nil {
                try turn.grant(lease, for: .seconds(Self.unknownLeaseSeconds))
            }
            guard number < .max else { return }
            start = []
            start.appendBigEndian(number + 1)
        }
    }
}
