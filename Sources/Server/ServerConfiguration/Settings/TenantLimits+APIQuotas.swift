import CommandSupport
import Coordination
import Runtime
import TextForms

extension TenantLimits {
    /// Reads `--api-quota-bytes=zookeeper=1000000,consul=0`.
    package static func apiQuotas(_ values: FlagValues) throws(UsageError) -> [SpaceID: Int] {
        let accounts = StorageUsage.accounts(of: Ledger.families)
        var quotas: [SpaceID: Int] = [:]
        for item in SettingList.limits(values["api-quota-bytes"]) {
            let parts = item.split(separator: "=", omittingEmptySubsequences: false).map(trimmed)
            guard parts.count == 2, let bytes: Int = ByteSize.bytes(parts[1]) else {
                throw UsageError(
                    message:
                        "--api-quota-bytes: expected API=BYTES with a size such as 4096 or 100MB, found \"\(item)\""
                )
            }
            guard let account = accounts.first(where: { StorageUsage.apiName(of: $0) == parts[0] }) else {
                let names = accounts.map(StorageUsage.apiName(of:)).joined(separator: ", ")
                throw UsageError(
                    message: "--api-quota-bytes: unknown API \"\(parts[0])\"; the APIs are \(names)")
            }
            guard quotas.updateValue(bytes, forKey: account) == nil else {
                throw UsageError(message: "--api-quota-bytes: the API \"\(parts[0])\" is listed twice")
            }
        }
        return quotas
    }
}
