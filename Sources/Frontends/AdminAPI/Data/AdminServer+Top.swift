import Coordination
import Endpoints
import TextForms

extension AdminServer {
    /// Each member reports this many clients and keys, or as many as the request asks for.
    private static let rowsPerMember: Int = 200

    /// Has all members count their requests for some seconds, and adds up the results.
    func top(_ arguments: AdminArguments) async throws -> JSONValue {
        let seconds: Int = try arguments.integer("seconds", in: 1...300) ?? 5
        let limit: Int = try arguments.integer("limit", in: 1...RequestTally.capacity / 2) ?? 10
        let request: MemberRequest = .tally(seconds: seconds, limit: max(limit, Self.rowsPerMember))
        let members: [ServiceMember] = service.status.members
        var (tallies, notes): ([MemberTally], [String]) = ([], [])
        await withThrowingTaskGroup(of: MemberTally.self) { group in
            for member in members {
                group.addTask { try MemberTally(json: await self.perform(request, on: member)) }
            }
            while let result: Result<MemberTally, any Error> = await group.nextResult() {
                do { tallies.append(try result.get()) } catch {
                    notes.append("The requests of one member are missing: \(AdminFailure(error).message).")
                }
            }
        }
        return AdminTop(
            seconds: seconds, requests: tallies.reduce(0) { $0 &+ $1.requests },
            exact: tallies.allSatisfy(\.exact),
            clients: Self.sum(tallies.flatMap(\.clients), limit: limit),
            keys: Self.sum(tallies.flatMap(\.keys), limit: limit), notes: notes
        ).json
    }

    func tallyHere(seconds: Int, limit: Int) async throws -> MemberTally {
        guard let tally: RequestTally = await traffic.tally(for: .seconds(seconds)) else {
            throw AdminFailure(status: 429, "too many top commands are running")
        }
        let clients: [AdminTop.Client] = tally.clients.busiest(limit).map {
            let (principal, address): (String, String) = ($0.subject.name.principal, $0.subject.name.address)
            return AdminTop.Client(
                api: $0.subject.api.rawValue, principal: principal.isEmpty ? nil : principal,
                address: address,
                reads: $0.counts.reads, writes: $0.counts.writes, refused: $0.counts.refused)
        }
        let keys: [AdminTop.Key] = tally.keys.busiest(limit).map {
            AdminTop.Key(
                api: $0.subject.api.rawValue, key: JSONValue.text(ofKey: $0.subject.name),
                reads: $0.counts.reads, writes: $0.counts.writes, refused: $0.counts.refused)
        }
        return MemberTally(
            requests: tally.total, exact: tally.clients.isExact && tally.keys.isExact, clients: clients,
            keys: keys)
    }

    /// The busiest come first.
    static func sum<Row: RequestCounts>(_ rows: [Row], limit: Int) -> [Row] {
        let keyed: [(String, Row)] = rows.map { ($0.subject.map(\.json.adminEncoded).joined(), $0) }
        let sums = [String: Row](keyed) { (first: Row, second: Row) in
            var sum: Row = first
            sum.reads &+= second.reads
            sum.writes &+= second.writes
            sum.refused &+= second.refused
            return sum
        }
        func total(_ row: Row) -> Int { row.reads &+ row.writes &+ row.refused }
        return sums.sorted { (total($1.value), $0.key) < (total($0.value), $1.key) }.prefix(limit).map(
            \.value)
    }
}
