import Coordination
import LayeredStore
import Simulation
import Testing

@testable import ClusterSimulation

/// The production store's layers and points over a simulated data file, whose machine does what it likes.
@Suite("The layered store under simulation") struct SimulatedStoreTests {
    @Test("readers see whole transactions, and a restart the last point, whatever others and the machine do")
    func trials() throws {
        var counts = SimulatedFiles.Counts()
        var (points, restarts, refusals) = (0, 0, 0)
        for seed in 1...150 as ClosedRange<UInt64> {
            var trial = try StoreOnTrial(seed: seed)
            for _ in 0..<200 { try trial.step() }
            counts.add(trial.files.counts)
            points += trial.points
            restarts += trial.restarts
            refusals += trial.refusals
        }
        for (name, count) in [
            ("points", points), ("restarts", restarts), ("pieces without room", refusals),
            ("losses of power", counts.losses), ("failed syncs", counts.failedSyncs),
            ("forgotten sectors", counts.forgottenSectors), ("torn sectors", counts.tornSectors),
        ] {
            #expect(count > 10, "\(name): \(count)")
        }
    }

    @Test("a finished copy is complete whichever flush record is damaged", arguments: [0, 1])
    func completeCopy(damagedRecord: Int) throws {
        let files = SimulatedFiles(random: SeededRandom(seed: 1))
        #expect(try SimulatedStore.found(on: files, KeeperPlan()) == nil)
        let copy = try SimulatedStore(new: 1, on: files, KeeperPlan())
        try copy.layers.write { try AppliedState.setSlot(1, in: $0) }
        try copy.layers.synchronize()
        try copy.layers.write { try AppliedState.setSlot(2, in: $0) }
        try copy.layers.synchronizeCompleteCopy()
        try copy.moveIntoPlace()

        files.damage(copy.file.path) { $0[damagedRecord * SimulatedFiles.sectorBytes] ^= 1 }
        let found = try #require(try SimulatedStore.found(on: files, KeeperPlan()))
        #expect(try found.layers.read { try AppliedState.slot(in: $0) } == 2)
    }
}

private struct StoreOnTrial {
    typealias Image = [[[UInt8]]]
    private struct OnPurpose: Error {}

    let files: SimulatedFiles
    private(set) var points = 0
    private(set) var restarts = 0
    private(set) var refusals = 0

    private let plan: KeeperPlan
    private var store: SimulatedStore
    private var random: SeededRandom
    /// What is committed, what a restart may find, and what open views must show.
    private var committed = MemoryStore()
    private var stored: Image
    private var sealed: Image?
    private var steps: PointSteps?
    private var views: [(view: any OrderedView, image: Image)] = []

    init(seed: UInt64) throws {
        random = SeededRandom(seed: seed)
        files = SimulatedFiles(random: random.fork())
        var plan = KeeperPlan()
        plan.pieceRows = random.element([1, 5, 100])
        self.plan = plan
        stored = try Self.image(committed)
        #expect(try SimulatedStore.found(on: files, plan) == nil)
        store = SimulatedStore(on: files, plan)
    }

    private static func image(_ reader: any OrderedReader) throws -> Image {
        try StoreTable.allCases.map { table in
            let cursor = try reader.cursor(in: table)
            var rows: [[UInt8]] = []
            var stands = try cursor.seekToFirst()
            while stands {
                rows += [[UInt8](cursor.key), [UInt8](cursor.value)]
                stands = try cursor.next()
            }
            return rows
        }
    }

    private static func image(_ store: any OrderedStore) throws -> Image { try store.read(image) }

    mutating func step() throws {
        switch random.index(20) {
        case 0..<9: try write()
        case 9: views.append((try store.layers.openView(), try Self.image(committed)))
        case 10..<18: try makePoint()
        case 18: try look()
        default: try restart()
        }
        #expect(!store.file.hasOverwrittenPoint)
    }

    /// The same to both, and now and then nothing comes of it.
    private mutating func write() throws {
        let isWhole = random.chance(800_000)
        let draws = random.fork()
        do {
            try store.layers.write {
                try Self.churn($0, draws)
                if !isWhole { throw OnPurpose() }
            }
            try committed.write { try Self.churn($0, draws) }
        } catch is OnPurpose {
            #expect(!isWhole)
        } catch let error as StoreError {
            // Until what is in memory finds room.
            #expect(error.code == .full && refusals > 0)
        }
        #expect(try Self.image(store.layers) == Self.image(committed))
    }

    private static func churn(_ transaction: any OrderedTransaction, _ draws: SeededRandom) throws {
        var draws = draws
        for _ in 0..<draws.number(in: 1...12) {
            let table = draws.element(StoreTable.allCases)
            let key = [UInt8(draws.index(12)), UInt8(draws.index(2))]
            if draws.chance(200_000) {
                try append(to: table, in: transaction, UInt8(draws.index(4)))
            } else if draws.chance(400_000) {
                try transaction.remove(key, in: table)
            } else {
                let value = [UInt8](repeating: UInt8(draws.index(256)), count: draws.index(60))
                try transaction.put(value, for: key, in: table)
            }
        }
    }

    /// After a rollback, the key may lie before or after the one that was taken back.
    private static func append(to table: StoreTable, in transaction: any OrderedTransaction, _ byte: UInt8)
        throws
    {
        let cursor = try transaction.cursor(in: table)
        let key = (try cursor.seekToLast() ? [UInt8](cursor.key) : []) + [byte]
        try key.withUnsafeBytes { try transaction.append($0, for: $0, in: table) }
    }

    private mutating func makePoint() throws {
        do {
            if steps == nil {
                steps = try store.layers.beginPoint()
                sealed = try Self.image(committed)
                if random.chance(100_000) { store.file.lacksRoom = true }
                if random.chance(100_000) { store.file.failingSync = (random.index(2), .noRoom) }
            }
            guard try !steps!.next() else { return }
            stored = sealed!
            points += 1
        } catch let error as StoreError {
            #expect(error.code == .full)
            // After a failed sync nothing but the point can be relied on.
            if store.layers.syncFailure != nil {
                #expect(try Self.image(store.layers.openPoint()) == stored)
                #expect(throws: StoreError.self) { try store.layers.write { _ in } }
                try restart()
            } else {
                refusals += 1
            }
        }
        (steps, sealed) = (nil, nil)
        (store.file.lacksRoom, store.file.failingSync) = (false, nil)
    }

    private mutating func look() throws {
        for (view, image) in views { #expect(try Self.image(view) == image) }
        views.removeAll()
    }

    private mutating func restart() throws {
        try look()
        if random.coin() { files.endProcess() } else { _ = files.losePower() }
        restarts += 1
        store = try SimulatedStore.found(on: files, plan) ?? SimulatedStore(on: files, plan)
        let found = try Self.image(store.layers)
        #expect(found == stored || found == sealed)
        (stored, steps, sealed) = (found, nil, nil)
        committed = MemoryStore()
        try committed.write { transaction in
            for (table, rows) in zip(StoreTable.allCases, found) {
                for row in stride(from: 0, to: rows.count, by: 2) {
                    try transaction.put(rows[row + 1], for: rows[row], in: table)
                }
            }
        }
    }
}
