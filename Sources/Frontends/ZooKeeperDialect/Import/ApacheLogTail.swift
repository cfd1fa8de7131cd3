import Automata
import Coordination

/// What the files of a stopped Apache ZooKeeper server have after a given transaction.
package struct ApacheLogTail {
    /// The highest epoch whose leader the server has followed.
    package let epoch: UInt64
    /// The latest zxid in its logs and snapshots.
    package private(set) var last: Int64
    /// The transactions after the given one, each behind its length. Empty if any is missing, or they exceed the limit.
    package private(set) var transactions: [UInt8] = []

    /// The folders are those that ZooKeeper names `version-2`. Throws `ApacheDataError`.
    package init(folder: String, logFolder: String, after position: Int64, maxBytes: Int) throws {
        let text = String(decoding: try ApacheFile.contents(of: folder + "/currentEpoch"), as: UTF8.self)
        guard let epoch = UInt32(text.filter(\.isNumber)), (Int64(epoch) << 32).isZxid else {
            throw ApacheDataError("currentEpoch does not hold an epoch")
        }
        self.epoch = UInt64(epoch)
        let snapshots: [Int64] = try ApacheFile.all("snapshot", in: folder).map(\.zxid)
        let logs: [ApacheFile] = try ApacheFile.all("log", in: logFolder)
        last = max(0, snapshots.last ?? 0)
        // A snapshot that no transaction of the log leads to has come from a leader, in place of those before it.
        var unexplained: Set<Int64> = Set(snapshots.filter { $0 > position })
        var previous: Int64 = position
        var isWhole: Bool = snapshots.contains { $0 <= position } || logs.contains { $0.zxid <= position + 1 }
        // The newest log that has the position may be followed by one that a crash has left empty.
        for log in logs[(logs.lastIndex { $0.zxid <= position } ?? 0)...] {
            try log.visitTransactions { (header: ApacheTree.Header, record: [UInt8]) in
                let zxid: Int64 = header.zxid
                last = max(last, zxid)
                guard zxid > previous else { return }
                let beginsEpoch: Bool = UInt32(truncatingIfNeeded: zxid) == 1
                isWhole =
                    isWhole && (zxid == previous + 1 || beginsEpoch)
                    && transactions.count + record.count < maxBytes
                previous = zxid
                unexplained.remove(zxid)
                guard isWhole else { return }
                transactions.appendBigEndian(UInt32(record.count))
                transactions += record
            }
        }
        if !isWhole || !unexplained.isEmpty { transactions = [] }
    }
}

extension ApacheFile {
    func visitTransactions(_ body: (ApacheTree.Header, _ record: [UInt8]) -> Void) throws {
        let bytes: [UInt8] = try Self.contents(of: path)
        guard bytes.contains(where: { $0 != 0 }) else { return }
        do {
            try bytes.withUnsafeBytes { (bytes: UnsafeRawBufferPointer) in
                var reader = JuteReader(bytes)
                try reader.header("ZKLG")
                while let record: [UInt8] = try ApacheData.nextRecord(&reader) {
                    let header: ApacheTree.Header = try record.withUnsafeBytes {
                        (record: UnsafeRawBufferPointer) in
                        var reader = JuteReader(record)
                        return try ApacheTree.Header(&reader)
                    }
                    body(header, record)
                }
            }
        } catch is RequestFault {
            throw ApacheDataError("log.\(String(zxid, radix: 16)) is damaged")
        }
    }
}
