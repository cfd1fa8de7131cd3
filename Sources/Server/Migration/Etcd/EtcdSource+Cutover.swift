import Coordination
import EtcdProtobuf
import FoundationEssentials
import SwiftProtobuf

extension EtcdSource {
    private static let leasesPerRound: Int = 100

    /// Compares both sides page by page at the target's revision, and keeps following meanwhile.
    func verify() throws -> MigrationResult {
        try catchUp()
        if try connection.accessVersion().text != target.record.accessVersion { try loadSnapshot() }
        let revision: Int64 = target.position
        var (differences, count): (Differences, Int) = (Differences(), 0)
        try connection.visitPages(at: revision) { (theirs: [KeyValue], range: KeyRange) in
            var query = RangeQuery(range: range)
            query.revision = revision
            let ours: [KeyValue] = try target.scan { try KeyValueReader($0).range(query).keyValues }
            Self.compare(theirs, ours, into: &differences)
            count += theirs.count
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
        let request = EtcdAlarmRequest.with {
            ($0.action, $0.memberID, $0.alarm) = (isRaised ? .activate : .deactivate, member, .corrupt)
        }
        let _: EtcdAlarmResponse = try connection.call("Maintenance/Alarm", request)
    }

    func prepare() throws -> MigrationPlanner.Outcome {
        try checkNoOtherAlarm()
        try target.describe(try connection.ensemble())
        return .done
    }

    func fence(attempt: UInt64) throws -> MigrationPlanner.Outcome {
        try checkNoOtherAlarm()
        try setAlarm(of: alarmMember(attempt), isRaised: true)
        try checkNoOtherAlarm()
        do {
            // The range is empty, so the request changes nothing if it is accepted.
            let request = EtcdDeleteRangeRequest.with { ($0.key, $0.rangeEnd) = (Data([1]), Data([1])) }
            let _: EtcdDeleteRangeResponse = try connection.call("KV/DeleteRange", request)
        } catch let failure as EtcdConnection.Failure where failure.code == .dataLoss { return .done }
        throw MigrationFailure("the source still accepts writes although its CORRUPT alarm is raised")
    }

    private func checkNoOtherAlarm() throws {
        guard try connection.corruptMembers().allSatisfy({ $0 & ~0xFFFF == alarmMember(0) }) else {
            throw MigrationFailure(
                "the source has a CORRUPT alarm of its own, or another cluster has taken over from it")
        }
    }

    func release(attempt: UInt64, isLast: Bool) throws {
        for member in try connection.corruptMembers()
        where (alarmMember(0)...alarmMember(attempt)).contains(member) {
            try setAlarm(of: member, isRaised: false)
        }
    }

    func drain() throws -> ClosingChanges {
        try catchUp()
        let access: (text: String, isExact: Bool) = try connection.accessVersion()
        if !access.isExact || access.text != target.record.accessVersion { try loadSnapshot() }
        let leases: [Lease] = try leases()
        var changes: ClosingChanges = Self.closing(leases: leases.map { ($0.id, $0.seconds) })
        changes.heldLeases = Set(leases.map(\.id))
        changes.term = try connection.header(isNotOf: target.server).raftTerm
        return changes
    }

    /// A lease that is not live has run out, and etcd no longer renews it.
    typealias Lease = (id: LeaseID, seconds: Int64, isLive: Bool)

    func leases() throws -> [Lease] {
        let listed: EtcdLeaseLeasesResponse = try connection.call(
            "Lease/LeaseLeases", EtcdLeaseLeasesRequest(), seconds: 10)
        let requests: [EtcdLeaseTimeToLiveRequest] = listed.leases.map { lease in .with { $0.id = lease.id } }
        var leases: [Lease] = []
        for first in stride(from: 0, to: requests.count, by: Self.leasesPerRound) {
            let responses: [EtcdLeaseTimeToLiveResponse] = try connection.call(
                "Lease/LeaseTimeToLive", all: Array(requests[first...].prefix(Self.leasesPerRound)),
                seconds: 10)
            for lease in responses where lease.grantedTtl > 0 {
                leases.append((LeaseID(lease.id), lease.grantedTtl, lease.ttl >= 0))
            }
        }
        return leases
    }

    /// - Parameter leases: nil if the source cannot be asked.
    static func closing(leases: [(id: LeaseID, seconds: Int64)]?) -> ClosingChanges {
        var copy = KeyValueCopy()
        if let leases { copy.set(leases: leases) }
        copy.finish()
        let notice: String =
            "leases that were granted after the last snapshot have a TTL of 60 s, or are lost if they have no key"
        return ClosingChanges(items: [copy.item], notices: leases == nil ? [notice] : [])
    }
}
