import Coordination

/// Decides whether an API may add a command to the store. The host asks before the command is proposed, so
/// the result of applying a committed command does not depend on any quota.
///
///     API quota      set by the operator
///     store reserve  while some API is secured, the unsecured APIs can fill the store only up to its quota, and
///                    the secured APIs can add an eighth to that before the NOSPACE alarm is raised
///
/// The reserve lies beyond the store's quota, so securing one API takes no space from the others. It goes by the size
/// of the store, which includes the bytes that `StorageUsage` does not count, such as half-empty pages and
/// overwritten values that are not yet flushed. Accounts are those of `StorageUsage`.
package struct StorageQuotas: Sendable {
    package enum Refusal: Hashable, Sendable {
        case apiQuota(bytes: Int)
        case storeReserve
    }

    private struct Account: Sendable {
        let id: SpaceID
        var quotaBytes: Int?
        let isSecuredByFlags: Bool
        let isPartlySecured: Bool
        var isKeptFromReserve: Bool = false
        /// The size of the commands that were admitted and have no result yet.
        var pendingBytes: Int = 0
    }

    /// Covers the watch history of all APIs, and the tombstones of keys of ordinary length. Without a bound, a client
    /// could fill the disk by creating and deleting very long keys.
    private static let maxUndeletableBytes: Int = 128 << 20

    private var accounts: [Account]
    /// Zero or less when the store has no quota.
    private let storeQuotaBytes: Int
    /// The size of the store at the last measurement without `undeletableBytes`, plus all commands that have finished
    /// since.
    private var storeBytes: Int = 0
    /// What the secured APIs held when the store was last within its quota, or else when it was first measured.
    private var securedBytesAtQuota: Int?

    /// - Parameter partlySecured: the APIs that have authentication but also take writes without credentials.
    ///   They are protected from the open APIs, but count as open beside a fully secured one.
    package init(
        accounts: [SpaceID], secured: [SpaceID], partlySecured: [SpaceID] = [], storeQuotaBytes: Int,
        configuredBytes: (SpaceID) -> Int?
    ) {
        let secured = secured.map(StorageUsage.account(of:))
        let partlySecured = partlySecured.map(StorageUsage.account(of:))
        self.accounts = accounts.map {
            Account(
                id: $0, quotaBytes: configuredBytes($0).flatMap { $0 > 0 ? $0 : nil },
                isSecuredByFlags: secured.contains($0),
                isPartlySecured: partlySecured.contains($0))
        }
        self.storeQuotaBytes = storeQuotaBytes
        setAuthenticationEnabled(in: [])
    }

    /// Replaces the API quotas. The commands that are pending stay counted.
    package mutating func setQuotas(_ configuredBytes: (SpaceID) -> Int?) {
        for index in accounts.indices {
            accounts[index].quotaBytes = configuredBytes(accounts[index].id).flatMap { $0 > 0 ? $0 : nil }
        }
    }

    /// - Parameter enabled: the accounts whose stored state requires authentication, whatever the flags say.
    package mutating func setAuthenticationEnabled(in enabled: [SpaceID]) {
        var isSecured = accounts.map { $0.isSecuredByFlags || enabled.contains($0.id) }
        if !isSecured.contains(true) { isSecured = accounts.map(\.isPartlySecured) }
        let protects = storeQuotaBytes > 0 && isSecured.contains(true)
        for index in accounts.indices
        where accounts[index].isKeptFromReserve != (protects && !isSecured[index]) {
            accounts[index].isKeptFromReserve.toggle()
            securedBytesAtQuota = nil
        }
    }

    /// - Parameter usage: nil while it is unknown.
    package mutating func noteStoreSize(bytes: Int, usage: StorageUsage? = nil) {
        storeBytes = bytes
        guard let usage else { return }
        storeBytes -= undeletableBytes(ofStore: bytes, given: usage)
        let secured = securedBytes(in: usage)
        securedBytesAtQuota =
            bytes <= storeQuotaBytes ? secured : min(secured, securedBytesAtQuota ?? secured)
    }

    /// The tombstones and watch history of the unsecured APIs. Their clients cannot delete these rows, and only further
    /// writes displace them, so they must not keep those writes refused. Rows take up to twice their size in the store.
    private func undeletableBytes(ofStore bytes: Int, given usage: StorageUsage) -> Int {
        let retained: Int = accounts.filter(\.isKeptFromReserve).reduce(0) {
            $0 + usage.retainedBytes(of: $1.id)
        }
        let used: Int = accounts.reduce(0) { $0 + usage[$1.id] }
        return min(2 * retained, max(0, bytes - used), Self.maxUndeletableBytes)
    }

    private func securedBytes(in usage: StorageUsage) -> Int {
        accounts.filter { !$0.isKeptFromReserve }.reduce(0) {
            $0 + usage[$1.id] + usage.retainedBytes(of: $1.id)
        }
    }

    /// Whether some API is limited for the sake of a secured one.
    package var protectsSecuredAPIs: Bool { accounts.contains(where: \.isKeptFromReserve) }

    /// The bytes of the store that must not raise the NOSPACE alarm, which would stop the secured APIs too.
    ///
    /// These are the reserve, and whatever exceeds the quota without being the secured APIs' doing. An unsecured API
    /// can make the store grow although its writes are refused: deletes leave tombstones and history, and rows can
    /// take more space once they are flushed. What the secured APIs have added counts twice, because rows take up to
    /// twice their size in memory and in half-empty pages.
    package func exemptBytes(ofStore bytes: Int, given usage: StorageUsage) -> Int {
        guard protectsSecuredAPIs else { return 0 }
        let secured = securedBytes(in: usage)
        let added = max(0, secured - (securedBytesAtQuota ?? secured))
        let excess = max(0, bytes - storeQuotaBytes - 2 * added)
        return storeQuotaBytes / 8 + min(excess, max(0, bytes - secured))
    }

    package func quotaBytes(of account: SpaceID) -> Int? { accounts.first { $0.id == account }?.quotaBytes }

    /// Whether any command of the account can be refused. If not, the host need not call `admit`.
    package func isLimited(_ account: SpaceID) -> Bool {
        accounts.contains { $0.id == account && ($0.quotaBytes != nil || $0.isKeptFromReserve) }
    }

    /// Returns nil and counts the command as pending if it may be proposed; the host then calls `finish`.
    ///
    /// - Parameter demand: decodes the command, so it is called only when a limit is reached.
    package mutating func admit(
        bytes: Int, to account: SpaceID, usedBytes: Int, demand: () -> StorageDemand
    ) -> Refusal? {
        guard let index = accounts.firstIndex(where: { $0.id == account }) else { return nil }
        let neededBytes = usedBytes + accounts[index].pendingBytes + bytes
        if let quota = accounts[index].quotaBytes, neededBytes > quota {
            switch demand() {
            case .growth: return .apiQuota(bytes: quota)
            // Locks and health checks keep working for an API that has merely reached its quota.
            case .upkeep where neededBytes - quota > quota / 4: return .apiQuota(bytes: quota)
            case .upkeep, .exempt: break
            }
        }
        if accounts[index].isKeptFromReserve {
            let expectedBytes = accounts.reduce(storeBytes + bytes) { $0 + $1.pendingBytes }
            if expectedBytes > storeQuotaBytes, demand() != .exempt { return .storeReserve }
        }
        accounts[index].pendingBytes += bytes
        return nil
    }

    /// An admitted command has its result.
    package mutating func finish(bytes: Int, of account: SpaceID) {
        guard let index = accounts.firstIndex(where: { $0.id == account }) else { return }
        accounts[index].pendingBytes -= bytes
        storeBytes += bytes
    }
}
