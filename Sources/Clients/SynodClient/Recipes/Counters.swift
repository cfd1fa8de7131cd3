import NIOCore

/// A counter just after one increment.
public struct CounterValue: Hashable, Sendable {
    public let value: Int64
    /// The revision of the increment. It is higher than those of all earlier ones, so it serves as a fencing token.
    public let revision: Int64
}

// Each increment also writes a random number to `NAME/.last-writer`. After a lost response, that key's history shows whether the
// increment has taken effect.
extension EtcdClient {
    /// Adds to the decimal number in the key `name`, which counts as 0 while there is none.
    ///
    /// A call that returns has added exactly once, even if responses were lost. It throws
    /// ``ClientError/Code/outcomeUnknown`` only if it cannot find that out before its deadline, and
    /// ``ClientError/Code/superseded`` if the lock of `token` is no longer held.
    @discardableResult
    public func increment(_ name: String, by amount: Int64 = 1, fencedBy token: FencingToken? = nil)
        async throws
        -> CounterValue
    {
        var value: Int64 = 0
        let revision: Int64 = try await compareAndSwap(name.storedBytes, fencedBy: token) {
            entry, read, conditions in
            value = try Self.sum(entry, amount)
            return try await store(value, in: name, lease: entry?.lease, readAt: read, if: conditions)
        }
        return CounterValue(value: value, revision: revision)
    }

    private static func sum(_ entry: Entry?, _ amount: Int64) throws(ClientError) -> Int64 {
        guard let entry else { return amount }
        let words: [Substring] = entry.text.split(whereSeparator: \.isWhitespace)
        guard words.count == 1, let value = Int64(words[0]) else {
            throw ClientError(
                .undecodable, "the value of \(entry.name.debugDescription) is not a decimal number")
        }
        guard case (let sum, false) = value.addingReportingOverflow(amount) else {
            throw ClientError(.overLimit, "\(value) + \(amount) does not fit into the counter's 64 bits")
        }
        return sum
    }

    private func store(
        _ value: Int64, in name: String, lease: Lease.ID?, readAt read: Int64, if conditions: [Condition]
    )
        async throws -> TransactionResult
    {
        let writerKey: String = name + "/.last-writer"
        let writer = String(UInt64.random(in: 0 ... .max), radix: 16)
        let swap = Transaction(if: conditions) {
            Put(name, "\(value)", lease: lease)
            Put(writerKey, writer, lease: lease)
        } else: {
            Get(.one(name))
            Get(.one(writerKey))
        }
        do { return try await run(swap, isRepeatable: false) } catch let doubt as ClientError
            where doubt.code == .outcomeUnknown
        {
            do {
                // The conditions let at most one of the attempts take effect, and only as the first write after the read.
                var result: TransactionResult = try await run(swap, isRepeatable: true)
                guard let last: Entry = result.entries.first(where: { $0.name == writerKey }),
                    last.modified > read
                else { return result }
                let first: Entry =
                    last.text == writer ? last : try await firstChange(of: writerKey, after: read)
                if first.text == writer { (result.succeeded, result.revision) = (true, first.modified) }
                return result
            } catch is ClientError {
                throw doubt
            }
        }
    }

    /// Unlike a plain read of a watch, it ends at the deadline.
    private func firstChange(of key: String, after revision: Int64) async throws -> Entry {
        let reader = WatchReader(
            of: .one(key), from: revision + 1, withPrevious: false, by: self)
        return try await reader.next(until: settings.deadline)[0].entry
    }
}
