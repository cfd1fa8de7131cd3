import Automata
import Testing

@testable import GroupCommunication

/// Process 1 at address 1 considers what it finds at the addresses 1 to 3, which are its seeds.
@Suite("Who founds a group, and who yields") struct ReunionTests {
    private typealias Result = Finding<Int>.Result
    private static let lineage = Lineage(origin: 100, generation: 0, founder: ProcessID(1))
    private static let younger = Lineage(origin: 200, generation: 0, founder: ProcessID(9))

    private func at(_ seconds: UInt64) -> Instant { .zero + .seconds(seconds) }

    private func seeker(_ name: UInt64, called: String = "", _ listing: Standing.Listing = .listed) -> Result
    {
        var standing = Standing(ProcessID(name), name: called)
        standing.listing = listing
        return .there(standing)
    }

    private func member(
        _ name: UInt64, of lineage: Lineage, _ stage: Standing.Stage = .going, among others: [UInt64] = [],
        view: UInt64 = 3, multicasts: UInt64 = 1, precedence: UInt64 = 0
    ) -> Result {
        var standing = Standing(ProcessID(name), name: "")
        (standing.stage, standing.lineage, standing.hasState) = (stage, lineage, true)
        standing.view = View(number: view, members: ([name] + others).map { ProcessID($0) })
        (standing.kept, standing.precedence) = (
            KeptState(lineage, view: 3, multicasts: multicasts), precedence
        )
        return .there(standing)
    }

    /// A member of view 3 with the processes 2 and 3, which are called bob and carol.
    private func survivor(waits: Bool = true, rule: MergeRule = .older) -> Reunion<Int> {
        var reunion = Reunion<Int>(ProcessID(1), name: "", rule: rule, at: .zero)
        reunion.joins([], Self.lineage, as: ProcessID(1), at: .zero)
        reunion.installed(View(number: 3, members: [2, 3, 1].map { ProcessID($0) }))
        reunion.seats = [Seat(ProcessID(2), at: 2, name: "bob"), Seat(ProcessID(3), at: 3, name: "carol")]
        reunion.has(KeptState(Self.lineage, view: 3, multicasts: 50), isCurrent: true, precedence: 0)
        reunion.waits(waits, at: .zero)
        return reunion
    }

    private func step(
        _ reunion: inout Reunion<Int>, _ others: [Result], at seconds: UInt64, seeds: [Int] = [1, 2, 3]
    ) -> Reunion<Int>.Step {
        let findings = ([.itself] + others).enumerated().map { Finding($0 + 1, $1) }
        return reunion.consider(findings, seeds: seeds.map { [$0] }, at: at(seconds), today: 500)
    }

    /// The first second in which a new process founds a group, where it finds the same in each.
    private func founding(
        _ others: [Result], seeds: [Int], name: UInt64 = 1, _ rule: CreationRule = .majority
    ) -> UInt64? {
        var reunion = Reunion<Int>(ProcessID(name), name: "", rule: .older, at: .zero)
        reunion.creation = rule
        return (0...20).first { step(&reunion, others, at: $0, seeds: seeds) != .stay }
    }

    private var anew: Reunion<Int>.Step {
        .found(Lineage(origin: 100, generation: 1, founder: ProcessID(1)), view: 4)
    }

    @Test(
        "the first seed founds at once or after two seconds, another after four, and none beside a silent majority"
    )
    func beginning() {
        #expect(founding([seeker(2), seeker(3)], seeds: [1, 2, 3]) == 0)
        #expect(founding([.silent, .silent], seeds: [1, 2, 3]) == nil)
        #expect(founding([.silent, .nobody], seeds: [1, 2, 3]) == nil)
        #expect(founding([.silent, seeker(3)], seeds: [1, 2, 3]) == 2)
        #expect(founding([.nobody, .nobody], seeds: [1, 2, 3]) == 2)
        #expect(founding([], seeds: [1]) == 0)
        #expect(founding([.silent, .silent], seeds: [1, 2, 3], .firstSeed) == 2)
        #expect(founding([.silent, seeker(3)], seeds: [2, 1, 3]) == 4)
        #expect(founding([.nobody, .nobody], seeds: [2, 1, 3]) == 4)
        #expect(founding([.silent, .nobody], seeds: [2, 1, 3]) == nil)
        #expect(founding([seeker(2, .first), .nobody], seeds: [2, 1, 3]) == nil)
        #expect(founding([.nobody, .nobody], seeds: [2, 3]) == nil)
        // Two that name only each other.
        #expect(founding([seeker(2, .unlisted)], seeds: [2]) == 4)
        #expect(founding([seeker(2, .unlisted)], seeds: [2], name: 3) == nil)
        #expect(founding([member(2, of: Self.lineage, .waiting), .nobody], seeds: [1, 2, 3]) == nil)
    }

    @Test("a survivor that misses one round is no reason to begin with nothing")
    func missedRound() {
        var reunion = Reunion<Int>(ProcessID(1), name: "", rule: .older, at: .zero)
        #expect(step(&reunion, [member(2, of: Self.lineage, .waiting), .nobody], at: 8) == .stay)
        #expect(step(&reunion, [.silent, .nobody], at: 9) == .stay)
    }

    @Test("a survivor founds again once a majority answers and nobody is silent, or when it is told to")
    func refounding() {
        var reunion = survivor()
        #expect(step(&reunion, [.nobody, .nobody], at: 60) == .stay)
        #expect(step(&reunion, [seeker(12), .silent], at: 60) == .stay && reunion.awaited == [3])
        #expect(step(&reunion, [seeker(12), .nobody], at: 0) == anew)
        #expect(step(&reunion, [seeker(12), seeker(13)], at: 0) == anew)
        // At other addresses, under the names of those that are gone.
        let moved = [.silent, .silent, seeker(12, called: "bob"), seeker(13, called: "carol")]
        #expect(step(&reunion, moved, at: 0, seeds: [1, 4, 5]) == anew)
        // Together with a member that is still there it has a majority, and will go on without this.
        #expect(step(&reunion, [member(2, of: Self.lineage, .waiting), seeker(13)], at: 0) == .stay)
        reunion.goOn()
        #expect(step(&reunion, [.silent, .silent], at: 0) == anew)
        #expect(
            step(&reunion, [member(2, of: Self.lineage, .waiting, multicasts: 51), .silent], at: 0) == .stay)
    }

    @Test("survivors do not wait for ever for a member that has missed their view")
    func missedView() {
        var reunion = survivor()
        let others = [member(2, of: Self.lineage, .waiting, view: 2), seeker(13)]
        #expect(step(&reunion, others, at: 9) == .stay && step(&reunion, others, at: 10) == anew)
    }

    @Test("of two groups exactly one yields, after two seconds: by precedence, by the rule, by age")
    func yielding() {
        func yields(to other: Result, rule: MergeRule = .older) -> Bool {
            var reunion = survivor(waits: false, rule: rule)
            #expect(step(&reunion, [.silent, .silent, other], at: 0) == .stay)
            return step(&reunion, [.silent, .silent, other], at: 2) != .stay
        }
        let older = Lineage(origin: 50, generation: 7, founder: ProcessID(9))
        #expect(
            yields(to: member(9, of: older)) && !yields(to: member(9, of: Self.younger, among: [10, 11, 12])))
        #expect(!yields(to: member(9, of: older, .waiting)))
        #expect(!yields(to: member(9, of: older, multicasts: 0, precedence: 1)))
        #expect(!yields(to: member(9, of: older, view: 1)))
        #expect(yields(to: member(9, of: Self.younger, precedence: 1)))
        #expect(yields(to: member(9, of: Self.younger, among: [10, 11, 12]), rule: .larger))
        #expect(!yields(to: member(9, of: older), rule: .larger))
    }

    @Test("a survivor does not give up its state for a younger group that has less")
    func outweighing() {
        for (multicasts, wanted) in [(UInt64(49), anew), (50, .join([ProcessID(12)], Self.younger))] {
            var reunion = survivor()
            let others = [member(12, of: Self.younger, multicasts: multicasts), .nobody]
            #expect(step(&reunion, others, at: 0) == .stay && step(&reunion, others, at: 2) == wanted)
        }
    }

    @Test("a survivor does not yield to a group without history, although other members are silent")
    func emptyRival() {
        for origin in [50, 200] as [UInt64] {
            var reunion = survivor()
            let others = [
                member(12, of: Lineage(origin: origin, generation: 0, founder: ProcessID(9)), multicasts: 0),
                .silent,
            ]
            #expect(step(&reunion, others, at: 0) == .stay && step(&reunion, others, at: 2) == anew)
            reunion.joins([ProcessID(2)], Self.lineage, as: ProcessID(1), at: .zero)
            #expect(step(&reunion, others, at: 1) == anew)
        }
    }

    @Test("a group that has all its seeds asks nobody, and one that has lost a member asks where it was")
    func asking() {
        var reunion = survivor(waits: false)
        _ = step(&reunion, [], at: 0)
        #expect(reunion.addresses(seeds: [1, 2], at: .zero) == [])
        reunion.installed(View(number: 4, members: [ProcessID(2), ProcessID(1)]))
        reunion.seats.removeLast()
        reunion.wasAsked(by: ProcessID(8), at: 8, .zero)
        #expect(reunion.addresses(seeds: [1, 2], at: at(1)) == [8, 3])
        #expect(reunion.addresses(seeds: [1, 2, 7], at: at(4000)) == [1, 7])
    }

    @Test(
        "a former member gives up its name to a member of the latest view, but not to one of an earlier view")
    func replaced() {
        for view in [2, 5] as [UInt64] {
            var reunion = survivor()
            reunion.own.name = "anna"
            guard case .there(var other) = member(9, of: Self.lineage, view: view) else { continue }
            other.name = "anna"
            let next = step(&reunion, [member(2, of: Self.lineage, view: 5), .there(other)], at: 0)
            #expect((next == .giveUp(3)) == (view == 5))
        }
    }

    @Test("a standing is read as it was written")
    func wire() throws {
        for standing in [survivor().own, Standing(ProcessID(4), name: "dörte")] {
            var form = ByteForm()
            standing.append(to: &form)
            #expect(Payload(form.bytes).read { try Standing(from: &$0) } == standing)
            #expect(Payload(Array(form.bytes.dropLast())).read { try Standing(from: &$0) } == nil)
        }
    }
}
