import Testing

@testable import Coordination
@testable import Member

@Suite("Storage quotas of the APIs") struct StorageQuotasTests {
    private func makeQuotas(
        secured: [SpaceID] = [], storeQuotaBytes: Int = 4800, configured: [SpaceID: Int] = [:]
    ) -> StorageQuotas {
        StorageQuotas(
            accounts: StorageUsage.accounts(of: Ledger.families), secured: secured,
            storeQuotaBytes: storeQuotaBytes
        ) { configured[$0] }
    }

    private func limits(_ quotas: StorageQuotas) -> [Int?] {
        [SpaceID.keyValue, .tree, .catalog, .cell].map(quotas.quotaBytes(of:))
    }

    @Test("no API is limited without security and without a configured quota")
    func unlimited() {
        let quotas = makeQuotas()
        #expect(![SpaceID.keyValue, .tree, .catalog, .cell].contains(where: quotas.isLimited))
        #expect(!makeQuotas(secured: [.catalog], storeQuotaBytes: 0).isLimited(.tree))
    }

    private func restricted(_ quotas: StorageQuotas) -> [Bool] {
        [SpaceID.keyValue, .tree, .catalog, .cell].map(quotas.isLimited)
    }

    @Test("securing an API gives the others no quota, and etcd is secured while its authentication is on")
    func defaultQuotas() {
        var quotas = makeQuotas(secured: [.catalog])
        #expect(limits(quotas) == [nil, nil, nil, nil] && restricted(quotas) == [true, true, false, true])
        quotas.setAuthenticationEnabled(in: [.keyValue])
        #expect(restricted(quotas) == [false, true, false, true])
        quotas.setAuthenticationEnabled(in: [])
        #expect(restricted(quotas) == [true, true, false, true])
        let configured = makeQuotas(secured: [.catalog], configured: [.catalog: 70, .tree: 0, .cell: 3000])
        #expect(limits(configured) == [nil, nil, 70, 3000])
    }

    @Test(
        "an API that takes writes without credentials is protected from open APIs, but limited beside a secured one"
    )
    func partlySecured() {
        var quotas = StorageQuotas(
            accounts: StorageUsage.accounts(of: Ledger.families), secured: [], partlySecured: [.tree],
            storeQuotaBytes: 4800
        ) { _ in nil }
        #expect(restricted(quotas) == [true, false, true, true])
        quotas.setAuthenticationEnabled(in: [.keyValue])
        #expect(restricted(quotas) == [false, true, true, true])
    }

    @Test("commands without a result count against the quota, and upkeep may exceed it by a quarter")
    func admission() {
        var quotas = makeQuotas(configured: [.catalog: 400])
        func admit(_ bytes: Int, used: Int, _ demand: StorageDemand) -> StorageQuotas.Refusal? {
            quotas.admit(bytes: bytes, to: .catalog, usedBytes: used) { demand }
        }
        #expect(admit(300, used: 100, .growth) == nil)
        #expect(admit(1, used: 100, .growth) == .apiQuota(bytes: 400))
        quotas.finish(bytes: 300, of: .catalog)
        #expect(admit(1, used: 100, .growth) == nil)
        quotas.finish(bytes: 1, of: .catalog)
        #expect(admit(101, used: 400, .upkeep) == .apiQuota(bytes: 400))
        #expect(admit(100, used: 400, .upkeep) == nil)
        #expect(admit(100, used: 4000, .exempt) == nil)
    }

    @Test("unsecured APIs fill the store up to its quota, and secured APIs have an eighth beyond it")
    func reserve() {
        var quotas = makeQuotas(secured: [.keyValue], configured: [.keyValue: 4800, .tree: 0])
        func admit(_ bytes: Int, to account: SpaceID, _ demand: StorageDemand) -> StorageQuotas.Refusal? {
            quotas.admit(bytes: bytes, to: account, usedBytes: 0) { demand }
        }
        quotas.noteStoreSize(bytes: 4700)
        #expect(admit(100, to: .tree, .growth) == nil)
        #expect(admit(1, to: .catalog, .upkeep) == .storeReserve)
        quotas.finish(bytes: 100, of: .tree)
        #expect(admit(1, to: .tree, .growth) == .storeReserve)
        #expect(admit(1, to: .tree, .exempt) == nil)
        #expect(admit(300, to: .keyValue, .growth) == nil)
    }

    @Test(
        "watch history does not keep an unsecured API refused, up to a bound",
        arguments: [
            (store: 9000, history: 3000, live: 100, isAdmitted: true), (9000, 1000, 100, false),
            (9000, 3000, 5000, false), (129 << 20, 65 << 20, 100, false),
        ])
    func undeletableRows(store: Int, history: Int, live: Int, isAdmitted: Bool) {
        var usage = StorageUsage()
        for (table, bytes) in [(StoreTable.history, history), (.index, live)] {
            let value = [UInt8](repeating: SpaceID.catalog.rawValue, count: bytes)
            [0].withUnsafeBytes { key in
                value.withUnsafeBytes { usage.addRows(1, key: key, value: $0, in: table) }
            }
        }
        var quotas = makeQuotas(secured: [.keyValue])
        quotas.noteStoreSize(bytes: store, usage: usage)
        #expect((quotas.admit(bytes: 1, to: .catalog, usedBytes: 0) { .growth } == nil) == isAdmitted)
    }

    @Test("only what the secured APIs add beyond the quota uses up their reserve")
    func alarmThreshold() {
        func usage(etcd bytes: Int) -> StorageUsage {
            var usage = StorageUsage()
            [SpaceID.keyValue.rawValue, 0].withUnsafeBytes { key in
                [UInt8](repeating: 0, count: bytes - 18).withUnsafeBytes {
                    usage.addRows(1, key: key, value: $0, in: .index)
                }
            }
            return usage
        }
        var quotas = makeQuotas(secured: [.keyValue])
        func raisesAlarm(store bytes: Int, etcd: Int) -> Bool {
            quotas.noteStoreSize(bytes: bytes, usage: usage(etcd: etcd))
            return bytes - quotas.exemptBytes(ofStore: bytes, given: usage(etcd: etcd)) > 4800
        }
        let alarms: [Bool] = [(4800, 100), (9000, 100), (9000, 400), (9000, 401), (5400, 700), (5401, 700)]
            .map(
                raisesAlarm)
        #expect(alarms == [false, false, false, true, false, true])
        // After a restart, only the secured APIs' own size shows that they have filled the store.
        quotas = makeQuotas(secured: [.keyValue])
        #expect(raisesAlarm(store: 9000, etcd: 5401))
        #expect(makeQuotas().exemptBytes(ofStore: 9000, given: usage(etcd: 100)) == 0)
    }

    @Test("commands that store data are recognized even if the NOSPACE alarm allows them")
    func demands() throws {
        let ledger = try MemberDesk().member.applier.ledger
        func demand(_ command: Command) -> StorageDemand {
            command.payload.withUnsafeBytes {
                StorageDemand($0, version: command.version, of: command.space, in: ledger)
            }
        }
        let root = ActingUser(name: [1], rulesRevision: 1)
        let addRole = UserCommand.addRole([1]).command
        #expect(demand(addRole) == .growth && demand(ActingCommand(addRole, by: root).encoded) == .growth)
        #expect(demand(UserCommand.deleteRole([1]).command) == .exempt)
        #expect(demand(TreeCommand.openSession(milliseconds: 4000, password: [1]).command) == .exempt)
        #expect(demand(TreeCommand.mirror([1]).command) == .growth)
        #expect(demand(CatalogCommand.key(.deleteTree([1]), fence: nil).command) == .exempt)
        #expect(demand(BulkTreeDeletion(prefix: [1]).command) == .exempt)
        let check = CatalogCommand.updateCheck(node: "n", check: "c", status: "passing", output: "text")
        #expect(demand(check.command) == .upkeep)
    }

    @Test("the sum of all metered transactions equals a scan of the store")
    func metering() throws {
        let store = MemoryStore()
        var ledger = try store.read { try Ledger(from: $0) }
        var usage = StorageUsage()
        func write(_ body: (any OrderedTransaction) throws -> Void) throws {
            try store.write { transaction in
                let metered = MeteredTransaction(transaction)
                try body(metered)
                usage.add(metered.change)
            }
            let scanned = try store.read { try StorageUsage(scanning: $0) }
            for account in StorageUsage.accounts(of: Ledger.families) {
                #expect(usage[account] == scanned[account])
                #expect(usage.retainedBytes(of: account) == scanned.retainedBytes(of: account))
            }
        }
        func apply(_ command: Command) throws {
            var consequences = Consequences()
            try write { _ = try ledger.apply(command, in: $0, into: &consequences) }
        }
        for size in [5000, 1000] {
            let value = [UInt8](repeating: 7, count: size)
            try apply(KeyValueCommand.put(PutOperation(key: [1], value: value)).command)
            try apply(CatalogCommand.key(.put([97], value: value, flags: 0, .none), fence: nil).command)
        }
        try apply(LedgerCommand.grantLease(LeaseID(1), seconds: 10).command)
        try apply(UserCommand.addRole([1]).command)
        try apply(TreeCommand.openSession(milliseconds: 4000, password: [1]).command)
        #expect((6000..<7000).contains(usage[.keyValue]) && (1000..<2000).contains(usage[.catalog]))
        #expect(usage[.tree] > 0 && usage[.cell] == 0)

        for key: [UInt8] in [[98, 1], [98, 2]] {
            try apply(CatalogCommand.key(.put(key, value: key, flags: 0, .none), fence: nil).command)
        }
        try apply(BulkTreeDeletion(prefix: [98, 1]).command)
        try apply(CatalogCommand.key(.deleteTree([98]), fence: nil).command)
        try apply(CatalogCommand.key(.delete([97], index: nil), fence: nil).command)
        for command in ledger.compactions(at: ledger.revision) { try apply(command) }
        var removed = 0
        try write { _ = try ledger.removeCompacted(limit: 1000, in: $0, removed: &removed) }
        #expect((1000..<2000).contains(usage[.keyValue]) && usage[.catalog] < 1000)
    }
}
