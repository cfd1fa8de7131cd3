import Coordination
import TextForms

/// Adds up keys and bytes by prefix, in bounded memory.
///
/// A key counts for the directory `depth` levels below the requested prefix, or for its own directory if that is
/// higher. Slashes separate the levels.
struct PrefixUsage: Sendable {
    struct Amount: Equatable, Sendable {
        var keys: Int = 0
        var bytes: Int = 0
        /// Of overwritten and deleted values that have not been compacted.
        var historyBytes: Int = 0

        var total: Int { bytes + historyBytes }

        mutating func add(_ size: Int, isCurrent: Bool) {
            keys += isCurrent ? 1 : 0
            if isCurrent { bytes += size } else { historyBytes += size }
        }
    }

    private static let slash = UInt8(ascii: "/")
    /// Longer prefixes are cut, so that the table's size does not depend on the length of keys.
    private static let maxPrefixBytes: Int = 512

    private let start: Int
    private let depth: Int
    private let capacity: Int
    private var groups: [[UInt8]: Amount] = [:]
    private(set) var total = Amount()
    /// False once small prefixes have been dropped. The amounts of the listed ones are then lower bounds.
    private(set) var isExact: Bool = true

    /// - Parameter start: the length of the prefix that all keys share.
    init(start: Int, depth: Int, capacity: Int = 50_000) {
        (self.start, self.depth, self.capacity) = (start, depth, capacity)
    }

    mutating func add(_ key: [UInt8], bytes: Int, isCurrent: Bool) {
        let prefix: [UInt8] = group(of: key)
        if groups.count >= capacity, groups[prefix] == nil {
            groups = Dictionary(uniqueKeysWithValues: largest(capacity / 2).map { ($0.prefix, $0.amount) })
            isExact = false
        }
        groups[prefix, default: Amount()].add(bytes, isCurrent: isCurrent)
        total.add(bytes, isCurrent: isCurrent)
    }

    private func group(of key: [UInt8]) -> [UInt8] {
        var (end, levels): (Int, Int) = (min(start, key.count), 0)
        for index in end..<key.count where key[index] == Self.slash {
            // A slash that directly follows the requested prefix ends that prefix, not a level below it.
            if index > start { levels += 1 }
            end = index + 1
            if levels == depth { break }
        }
        return [UInt8](key[..<min(end, Self.maxPrefixBytes)])
    }

    func largest(_ count: Int) -> [(prefix: [UInt8], amount: Amount)] {
        groups.sorted {
            $0.value.total != $1.value.total
                ? $0.value.total > $1.value.total : $0.key.lexicographicallyPrecedes($1.key)
        }.prefix(count).map { ($0.key, $0.value) }
    }

    var prefixCount: Int { groups.count }
}

extension AdminServer {
    /// Reads this member's store, so it works without a quorum.
    func usage(_ arguments: AdminArguments) async throws -> JSONValue {
        let apis: [DataAPI] = try DataAPI.selected(by: arguments)
        let depth: Int = try arguments.integer("depth", in: 1...64) ?? 1
        let limit: Int = try arguments.integer("limit", in: 1...10_000) ?? 20
        let wanted: [UInt8] = Array((arguments["prefix"] ?? "").utf8)
        let report = MemberReport(service, host.configuration)
        let results: [AdminUsage.API] = try await scan { (view: any OrderedReader) in
            try apis.map { (api: DataAPI) -> AdminUsage.API in
                let prefix: [UInt8] = try api.canonical(wanted, in: view)
                var usage = PrefixUsage(
                    start: max(prefix.count, try api.root(in: view).count), depth: depth)
                try api.visit(prefix: prefix, in: view) { usage.add($0, bytes: $1, isCurrent: $2) }
                let prefixes: [AdminUsage.Prefix] = usage.largest(limit).map {
                    AdminUsage.Prefix(
                        prefix: JSONValue.text(ofKey: $0.prefix), keys: $0.amount.keys,
                        bytes: $0.amount.bytes, historyBytes: $0.amount.historyBytes)
                }
                let quota: Int = report.number("storage_quota_bytes", label: api.rawValue)
                return AdminUsage.API(
                    api: api.rawValue, keys: usage.total.keys, bytes: usage.total.bytes,
                    historyBytes: usage.total.historyBytes,
                    usageBytes: report.number("storage_usage_bytes", label: api.rawValue),
                    quotaBytes: quota > 0 ? quota : nil, exact: usage.isExact,
                    truncated: usage.prefixCount > limit, prefixes: prefixes)
            }
        }
        return AdminUsage(apis: results).json
    }
}
