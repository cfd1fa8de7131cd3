import Testing

@testable import Coordination

@Suite("What roles allow together") struct KeyGrantsTests {
    /// Every string of up to three of two bytes: between the ends of ranges of up to two there is always one of them.
    private static let universe: [[UInt8]] = {
        var strings: [[UInt8]] = [[]]
        var last = strings
        for _ in 0..<3 {
            last = last.flatMap { [$0 + [0], $0 + [1]] }
            strings += last
        }
        return strings
    }()

    @Test("a range is allowed when each of its keys is, whichever permissions bring that about")
    func coverage() {
        var draw = SeededNumbers(seed: 12)
        let short = Self.universe.filter { $0.count <= 2 }
        func range() -> KeyRange {
            switch draw.below(3) {
            case 0: KeyRange(key: draw.pick(short))
            case 1: KeyRange(key: draw.pick(short), end: [])
            default: KeyRange(key: draw.pick(short), end: draw.pick(short.filter { !$0.isEmpty }))
            }
        }
        var allowed = 0
        for _ in 0..<5_000 {
            let kinds: [KeyPermission.Kind] = [.read, .write, .readWrite]
            let permissions = (0..<draw.below(5)).map { _ in KeyPermission(draw.pick(kinds), range()) }
            let grants = KeyGrants(permissions)
            let wanted = range()
            let keys = Self.universe.filter { wanted.contains($0) } + [wanted.key]
            func areCovered(_ kind: KeyPermission.Kind) -> Bool {
                let ranges = permissions.filter { $0.kind == kind || $0.kind == .readWrite }.map(\.range)
                return keys.allSatisfy { key in ranges.contains { $0.contains(key) } }
            }
            #expect(grants.mayRead(wanted) == areCovered(.read), "\(permissions) \(wanted)")
            #expect(grants.mayWrite(wanted) == areCovered(.write), "\(permissions) \(wanted)")
            if grants.mayRead(wanted) { allowed += 1 }
        }
        #expect(allowed > 500)
    }

    @Test("who is root may do everything, also where no permission says so")
    func root() {
        let root = KeyGrants([], isRoot: true)
        #expect(root.areAdministrators && root.mayRead(KeyRange(key: [], end: [])))
        let everything = KeyGrants([KeyPermission(.readWrite, KeyRange(key: [], end: []))])
        #expect(!everything.areAdministrators && everything.mayWrite(KeyRange(key: [], end: [])))
    }
}
