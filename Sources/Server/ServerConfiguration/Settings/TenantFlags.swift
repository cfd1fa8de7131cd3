import CommandSupport
import Coordination
import Endpoints
import TextForms

extension ServerFlag.Section {
    static let tenants = Self(title: "Limits per tenant")
}

let tenantFlags: [ServerFlag] = [
    ServerFlag(
        name: "prefix-quota-bytes", section: .tenants, kind: .limits, standard: "",
        help: """
            Storage quotas for the keys below a prefix, as API:PREFIX=BYTES separated by commas. The APIs are etcd, zookeeper, \
            consul and chubby. Example: etcd:/teams/a/=100MB,consul:apps/=5MB.
            """),
    ServerFlag(
        name: "client-rate-limits", section: .tenants, kind: .limits, standard: "",
        help: """
            Requests per second that this member takes from each client, as address:CIDR=RATE or principal:NAME=RATE separated \
            by commas. A * stands for any address, or for the rest of a name. The first matching limit of each kind applies, and \
            0 means no limit. Example: principal:root=0,principal:*=500,address:*=2000.
            """),
]

/// Reads the quotas and the rate limits.
package enum TenantLimits {
    private static let maxItems: Int = 256

    package static func prefixQuotas(_ values: FlagValues) throws(UsageError) -> [PrefixQuota] {
        var quotas: [PrefixQuota] = []
        for (kind, name, bytes) in try items(
            "prefix-quota-bytes", form: "API:PREFIX=BYTES with a size such as 4096 or 100MB", values,
            read: { ByteSize.bytes($0) })
        {
            func wrong(_ reason: String) -> UsageError {
                UsageError(message: "--prefix-quota-bytes: \(kind):\(name): \(reason)")
            }
            guard
                let family: any PrefixQuotaSpace.Type = Ledger.families.compactMap({
                    $0 as? any PrefixQuotaSpace.Type
                }).first(where: { $0.apiName == kind })
            else {
                throw wrong("the API must be etcd, zookeeper, consul or chubby")
            }
            guard bytes > 0 else { throw wrong("the quota must be at least 1 byte") }
            guard !name.hasSuffix("*") else { throw wrong("a prefix is plain text; leave out the *") }
            let space: SpaceID = family.id
            var prefix: Substring = name[...]
            if space == .cell {
                guard
                    let root: String = ["local", values["chubby-cell"]].map({ "/ls/\($0)/" }).first(
                        where: name.hasPrefix)
                else {
                    throw wrong("a Chubby path starts with /ls/local/")
                }
                prefix = prefix.dropFirst(root.count - 1)
            }
            guard space != .tree || name.hasPrefix("/") else {
                throw wrong("a ZooKeeper path starts with a slash")
            }
            guard space != .catalog || !name.hasPrefix("/") else {
                throw wrong("a Consul key does not start with a slash")
            }
            quotas.append(
                PrefixQuota(of: family, prefix: Array(prefix.utf8), bytes: bytes, label: "\(kind):\(name)"))
        }
        return quotas
    }

    package static func rateLimits(_ values: FlagValues, notices: inout [String]) throws(UsageError)
        -> [RateLimit]
    {
        var limits: [RateLimit] = []
        var blocks: [AddressBlock] = []
        for (kind, name, rate) in try items(
            "client-rate-limits", form: "address:CIDR=RATE or principal:NAME=RATE with a whole number",
            values, read: { Int($0) })
        {
            func wrong(_ reason: String) -> UsageError {
                UsageError(message: "--client-rate-limits: \(kind):\(name): \(reason)")
            }
            guard rate <= 1_000_000 else { throw wrong("the rate must be at most 1000000") }
            let subject: RateLimit.Subject
            switch kind {
            case "address" where name == "*": subject = .everyAddress
            case "address":
                guard let block = AddressBlock(Array(name.utf8)) else {
                    throw wrong("expected an IP address, a CIDR block or *")
                }
                subject = .addresses(block)
                // Existing configurations have this order, so it must not stop the start.
                if blocks.contains(where: { $0.contains(block) }) {
                    notices.append(
                        wrong("this item has no effect, because an earlier block contains it; put it first")
                            .message)
                }
                blocks.append(block)
            case "principal" where !name.isEmpty:
                subject =
                    name.hasSuffix("*")
                    ? .principals(startingWith: String(name.dropLast())) : .principal(name)
            default: throw wrong("expected address:CIDR or principal:NAME")
            }
            guard !name.dropLast().contains("*") else { throw wrong("a * can only stand at the end") }
            guard !limits.contains(where: { $0.subject.covers(subject) }) else {
                throw wrong("an earlier item matches first; put this one before it")
            }
            limits.append(RateLimit(subject, perSecond: UInt64(rate)))
        }
        return limits
    }

    /// A name may contain colons and equals signs, and in quotes also separators.
    private static func items(_ flag: String, form: String, _ values: FlagValues, read: (String) -> Int?)
        throws(UsageError) -> [(
            kind: String, name: String, number: Int
        )]
    {
        var found: [(kind: String, name: String, number: Int)] = []
        for item in SettingList.limits(values[flag]) {
            guard let colon: String.Index = item.firstIndex(of: ":"),
                let equals: String.Index = item.lastIndex(of: "="), colon < equals,
                let number: Int = read(trimmed(item[item.index(after: equals)...])), number >= 0,
                let name: String = SettingList.unquoted(trimmed(item[item.index(after: colon)..<equals]))
            else {
                throw UsageError(
                    message: "--\(flag): expected \(form), found \"\(item)\"")
            }
            let kind: String = item[..<colon].lowercased()
            guard !found.contains(where: { $0.kind == kind && $0.name == name }) else {
                throw UsageError(message: "--\(flag): \(kind):\(name) is listed twice")
            }
            found.append((kind, name, number))
        }
        guard found.count <= maxItems else {
            throw UsageError(message: "--\(flag) takes at most \(maxItems) items")
        }
        return found
    }
}
