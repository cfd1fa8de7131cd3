import Automata
import ChubbyProtocol
import Testing

@testable import Coordination

@Suite("Large listings and extreme input of a cell") struct CellListingTests {
    let cell: TestCell
    let anna: TestCell.Client
    let directory: CellAnswer

    init() throws {
        cell = try TestCell()
        anna = try cell.client("anna")
        directory = try cell.open("/d", by: anna) { $0.isDirectory = true }
    }

    private func addChildren(_ count: Int) throws {
        for number in 0..<count { try cell.open("/d/\(number)", by: anna) }
    }

    /// The outputs of a copy of the master that serves `count` listings of the directory in one step.
    private func outputs(ofListings count: Int) throws -> [MasterOutput] {
        var request = CellRequest()
        (request.caller, request.handle, request.caches) = (anna.caller, directory.handle, true)
        let calls = (0..<count).map { _ in MasterInput.called(cell.number(), .readDirectory, request) }
        var (master, outputs) = (cell.cell.master, [MasterOutput]())
        for inputs in [calls, [.confirmed(true)]] {
            outputs = []
            try cell.cell.store.read { try master.step(inputs, reading: $0, at: cell.now, into: &outputs) }
        }
        return outputs
    }

    private func deferred(in outputs: [MasterOutput]) -> [DirectoryListing] {
        outputs.compactMap { if case .list(_, let listing) = $0 { listing } else { nil } }
    }

    @Test("one step lists a bounded number of entries, over all its calls, and leaves the rest to the host")
    func allowance() throws {
        try addChildren(DirectoryListing.entriesPerStep / 2)
        let outputs = try outputs(ofListings: 5)
        #expect(outputs.count == 5 && deferred(in: outputs).count == 3)
    }

    @Test("a write waits for a client that may cache a large listing")
    func cachedListing() throws {
        try addChildren(DirectoryListing.entriesPerStep + 1)
        #expect(try deferred(in: outputs(ofListings: 1)).count == 1)
        let listed = try cell.call(.readDirectory, by: anna, directory) { $0.caches = true }
        #expect(listed.isCacheable && listed.children.count == DirectoryListing.entriesPerStep + 1)

        anna.acknowledges = false
        let creation = try cell.begin(.open, by: try cell.client("bob")) {
            ($0.path, $0.creation) = ("/ls/local/d/new", .always)
        }
        #expect(cell.answers[creation] == nil && anna.notices.last?.kind == .invalidateListing)
        #expect(try !cell.call(.readDirectory, by: anna, directory) { $0.caches = true }.isCacheable)
    }

    @Test("a listing that is read after its directory was replaced is refused")
    func replacedDirectory() throws {
        let listing = DirectoryListing(
            path: CellPath.root.child(named: "d"), instance: try #require(directory.stat).instance,
            sequencer: nil, isCacheable: true,
            permissions: CellPermissions(principal: "anna", isAuthenticated: true, rules: CellRules()))
        try cell.call(.delete, by: anna, directory)
        try cell.open("/d", by: anna) { $0.isDirectory = true }
        #expect(try cell.cell.store.read { try listing.read(from: $0) } == .failure(.nodeDeleted))
    }

    @Test("a new master starts from a store with the largest possible lease and lock-delay")
    func extremeStore() throws {
        let file = try #require(try cell.open("/f", by: anna).stat)
        let write = NodeWrite(
            path: CellPath.root.child(named: "f"), instance: file.instance,
            change: .acquire(handle: 1, isShared: false, delayMillis: .max), session: anna.caller.session)
        let holder = HandleID(session: anna.caller.session, number: 1)
        for action in [.write(write), .release(holder, hasFailed: true), .setLongestLease(millis: .max)]
            as [CellCommand.Action]
        {
            _ = try cell.cell.apply(CellCommand(action, in: anna.caller.epoch))
        }
        try cell.failOver()
        try cell.pass(seconds: 60)
        #expect(try !cell.call(.tryAcquire, by: anna, try cell.open("/f", by: anna)).sequencer.isEmpty)
    }

    @Test(
        "boundary values in any field of any call leave the master serving",
        arguments: 1...3 as ClosedRange<UInt64>)
    func boundaryValues(seed: UInt64) throws {
        var state = seed
        func pick<Value>(_ values: [Value]) -> Value {
            state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return values[Int(state >> 33) % values.count]
        }
        let numbers: [UInt64] = [0, 0, 0, 0, 1, 2, 60_000, 1 << 63 - 1, 1 << 63, .max]
        let long = String(repeating: "é", count: 507)
        let names = ["", "a", "a", "b", "d/a", "acl/a", "..", "a\0", "\u{10FFFF}", long, long + long]
        let sequencers = ["::", "shared:\(Int64.min):/ls/local", "exclusive:\(Int64.max):/ls/local/a"]
        var handles = [(anna, directory), (try cell.client(long.prefix(128).description), CellAnswer())]
        var accepted = 0
        for _ in 0..<600 {
            let (client, handle) = pick(handles)
            let method = pick(CellMethod.allCases + [.open, .open, .open, .acquire])
            let call = try cell.begin(method, by: client, handle) {
                ($0.number, $0.handleNumber, $0.lockDelayMillis) = (
                    pick(numbers), pick(numbers), pick(numbers)
                )
                ($0.path, $0.generation) = ("/ls/local/" + pick(names), pick([0, 0, 0, -1, .min, .max]))
                ($0.sequencer, $0.creation) = (
                    pick(["", "", "", pick(sequencers)]), pick([.ifAbsent, .always])
                )
                ($0.isDirectory, $0.isEphemeral) = (pick([true, false]), pick([true, false]))
                ($0.isShared, $0.holderFailed) = (pick([true, false]), pick([true, false]))
                $0.rights = HandleRights(reads: true, writes: true, changesAccess: true)
                $0.access = pick([nil, nil, nil, AccessNames(read: pick(names), write: "", change: "")])
            }
            if case .success(let answer) = cell.answers[call] {
                accepted += 1
                if !answer.handle.isEmpty { handles.append((client, answer)) }
            }
            try cell.keepAlive(client) {
                ($0.number, $0.acknowledged, $0.holdMillis) = (pick(numbers), pick(numbers), pick(numbers))
            }
        }
        try cell.failOver()
        try cell.pass(seconds: 1)
        #expect(try accepted > 100 && cell.open("/after", by: try cell.client()).isCreated)
    }
}
