import Coordination
import Endpoints

extension AdminServer {
    /// Each member reports this many clients and keys, or as many as the request asks for.
    private static let rowsPerMember: Int = 200

    /// Has all members count their requests for some seconds, and adds up the results.
    func top(_ arguments: AdminArguments) async throws -> AdminJSON {
        let seconds: Int = try arguments.integer("seconds", in: 1...300) ?? 5
        let limit: Int = try arguments.integer("limit", in: 1...RequestTally.capacity / 2) ?? 10
        let request: MemberRequest = .tally(seconds: seconds, limit: max(limit, Self.rowsPerMember))
        let members: [ServiceMember] = service.status.members
        let reports: [AdminJSON] = await withTaskGroup(of: AdminJSON.self) { group in
            for member in members {
                group.addTask {
                    do { return try await self.perform(request, on: member) } catch {
                        return AdminFailure(error).response
                    }
                }
            }
            return await group.reduce(into: []) { $0.append($1) }
        }
        return [
            "seconds": seconds, "requests": reports.reduce(0) { $0 &+ ($1["requests"].integer ?? 0) },
            "exact": reports.allSatisfy { $0["exact"] != .bool(false) },
            "clients": Self.sum(
                reports.flatMap { $0["clients"].list }, by: ["api", "principal", "address"], limit: limit),
            "keys": Self.sum(reports.flatMap { $0["keys"].list }, by: ["api", "key"], limit: limit),
            "notes": reports.compactMap { $0["error"].text }.map {
                "The requests of one member are missing: \($0)."
            },
        ]
    }

    func tallyHere(seconds: Int, limit: Int) async throws -> AdminJSON {
        guard let tally: RequestTally = await traffic.tally(for: .seconds(seconds)) else {
            throw AdminFailure(status: 429, "too many top commands are running")
        }
        func row(_ names: AdminJSON, _ counts: RequestTally.Counts) -> AdminJSON {
            let numbers: AdminJSON = [
                "reads": counts.reads, "writes": counts.writes, "refused": counts.refused,
            ]
            return .object(names.fields + numbers.fields)
        }
        let clients: [AdminJSON] = tally.clients.busiest(limit).map {
            let (principal, address): (String, String) = ($0.subject.name.principal, $0.subject.name.address)
            return row(
                [
                    "api": $0.subject.api.rawValue, "principal": principal.isEmpty ? nil : principal,
                    "address": address,
                ], $0.counts)
        }
        let keys: [AdminJSON] = tally.keys.busiest(limit).map {
            row(["api": $0.subject.api.rawValue, "key": AdminJSON(key: $0.subject.name)], $0.counts)
        }
        return [
            "requests": tally.total, "exact": tally.clients.isExact && tally.keys.isExact, "clients": clients,
            "keys": keys,
        ]
    }

    private static func sum(_ rows: [AdminJSON], by names: [String], limit: Int) -> [AdminJSON] {
        let groups: [[String]: [AdminJSON]] = Dictionary(grouping: rows) { (row: AdminJSON) in
            names.map { row[$0].encoded }
        }
        let sums: [(total: Int, order: String, row: AdminJSON)] = groups.map {
            (key: [String], group: [AdminJSON]) in
            let counts: [AdminJSON.Field] = ["reads", "writes", "refused"].map { (name: String) in
                AdminJSON.Field(
                    name: name, value: .integer(group.reduce(0) { $0 &+ ($1[name].integer ?? 0) }))
            }
            let fields: [AdminJSON.Field] = names.map { AdminJSON.Field(name: $0, value: group[0][$0]) }
            return (
                counts.reduce(0) { $0 &+ ($1.value.integer ?? 0) }, key.joined(), .object(fields + counts)
            )
        }
        return sums.sorted { $0.total != $1.total ? $0.total > $1.total : $0.order < $1.order }.prefix(limit)
            .map(\.row)
    }
}
