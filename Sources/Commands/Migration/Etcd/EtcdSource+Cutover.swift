import Coordination
import ProtobufWire

extension EtcdSource {
    private static let pageBytes: Int = 8 << 20
    private static let leasesPerRound: Int = 100

    /// Compares both sides page by page at the target's revision, and keeps following meanwhile.
    func verify() throws -> MigrationResult {
        try catchUp()
        if try accessVersion().text != target.record.accessVersion { try loadSnapshot() }
        let revision: Int64 = target.position
        var (differences, count): (Differences, Int) = (Differences(), 0)
        var (start, limit): ([UInt8]?, Int) = ([0], 32)
        while let key: [UInt8] = start {
            let page: ProtobufFields = try connection.call("KV/Range", seconds: 30) {
                $0.write(key, as: 1)
                $0.write([0], as: 2)
                $0.write(Int64(limit), as: 3)
                $0.write(revision, as: 4)
            }
            let theirs: [KeyValue] = try page.messages(2).map(\.keyValue)
            start = page.number(3) != 0 ? theirs.last.map { $0.key + [0] } : nil
            var query: RangeQuery = RangeQuery(range: KeyRange(key: key, end: start ?? []))
            query.revision = revision
            let ours: [KeyValue] = try target.scan { try KeyValueReader($0).range(query).keyValues }
            Self.compare(theirs, ours, into: &differences)
            count += theirs.count
            let bytes: Int = theirs.reduce(1) { $0 + $1.key.count + $1.value.count }
            limit = max(1, min(limit * 4, 20_000, limit * Self.pageBytes / bytes))
            try receive(within: .milliseconds(1))
            _ = try Self.header(from: connection, target)
        }
        return differences.result("\(counted(count, "key")) at revision \(revision)")
    }

    private static func compare(_ theirs: [KeyValue], _ ours: [KeyValue], into differences: inout Differences)
    {
        guard theirs != ours else { return }
        var unmatched: [[UInt8]: KeyValue] = Dictionary(ours.map { ($0.key, $0) }) { $1 }
        for pair in theirs {
            let own: KeyValue? = unmatched.removeValue(forKey: pair.key)
            if own != pair { differences.add(pair.key, isOnSource: true, isOnTarget: own != nil) }
        }
        for pair in ours where unmatched[pair.key] != nil {
            differences.add(pair.key, isOnSource: false, isOnTarget: true)
        }
    }

    // MARK: The fence

    /// The fence is a CORRUPT alarm, under which etcd refuses every write of keys and leases. Each attempt raises it for a
    /// member ID of its own, so that a delayed request cannot lift a later fence.
    private func alarmMember(_ attempt: UInt64) -> UInt64 { target.record.id & ~0xFFFF | attempt }

    private func setAlarm(of member: UInt64, isRaised: Bool) throws {
        _ = try connection.call("Maintenance/Alarm") {
            $0.write(UInt64(isRaised ? 1 : 2), as: 1)
            $0.write(member, as: 2)
            $0.write(UInt64(2), as: 3)
        }
    }

    func fence(attempt: UInt64) throws -> String? {
        try checkNoOtherAlarm()
        try setAlarm(of: alarmMember(attempt), isRaised: true)
        try checkNoOtherAlarm()
        do {
            // The range is empty, so the request changes nothing if it is accepted.
            _ = try connection.call("KV/DeleteRange") {
                $0.write([1], as: 1)
                $0.write([1], as: 2)
            }
        } catch let failure as EtcdConnection.Failure where failure.code == .dataLoss { return nil }
        throw MigrationFailure("the source still accepts writes although its CORRUPT alarm is raised")
    }

    private func alarmedMembers() throws -> [UInt64] {
        try connection.call("Maintenance/Alarm").messages(2).filter { $0.number(2) == 2 }.map {
            UInt64(bitPattern: $0.number(1))
        }
    }

    private func checkNoOtherAlarm() throws {
        guard try alarmedMembers().allSatisfy({ $0 & ~0xFFFF == alarmMember(0) }) else {
            throw MigrationFailure(
                "the source has a CORRUPT alarm of its own, or another cluster has taken over from it")
        }
    }

    func release(attempt: UInt64, isLast: Bool) throws {
        for member in try alarmedMembers() where (alarmMember(0)...alarmMember(attempt)).contains(member) {
            try setAlarm(of: member, isRaised: false)
        }
    }

    func drain() throws -> ClosingChanges {
        try catchUp()
        let access: (text: String, isExact: Bool) = try accessVersion()
        if !access.isExact || access.text != target.record.accessVersion { try loadSnapshot() }
        let ids: [Int64] = try connection.call("Lease/LeaseLeases", seconds: 10).messages(2).map {
            $0.number(1)
        }
        var leases: [(id: LeaseID, seconds: Int64)] = []
        for first in stride(from: 0, to: ids.count, by: Self.leasesPerRound) {
            let requests: [[UInt8]] = ids[first...].prefix(Self.leasesPerRound).map { (id: Int64) in
                ProtobufWriter.message { $0.write(id, as: 1) }
            }
            for lease in try connection.call("Lease/LeaseTimeToLive", all: requests, seconds: 10)
            where lease.number(4) > 0 {
                leases.append((LeaseID(lease.number(2)), lease.number(4)))
            }
        }
        return Self.closing(leases: leases)
    }

    /// - Parameter leases: nil if the source cannot be asked.
    static func closing(leases: [(id: LeaseID, seconds: Int64)]?) -> ClosingChanges {
        var copy: KeyValueCopy = KeyValueCopy()
        if let leases { copy.set(leases: leases) }
        copy.finish()
        let notice: String =
            "leases that were granted after the last snapshot have a TTL of 60 s, or are lost if they have no key"
        return ClosingChanges(items: [copy.item], notices: leases == nil ? [notice] : [])
    }
}
