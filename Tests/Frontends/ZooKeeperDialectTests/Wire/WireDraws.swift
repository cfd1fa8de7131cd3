import Coordination

@testable import ZooKeeperDialect

/// Requests and replies that look random and are the same in every run. (SplitMix64: Steele, Lea and Flood, Fast
/// splittable pseudorandom number generators, OOPSLA 2014.)
struct WireDraws {
    private var state: UInt64

    init(seed: UInt64) { state = seed }

    mutating func next() -> UInt64 {
        state &+= 0x9E37_79B9_7F4A_7C15
        var z = state
        z = (z ^ (z >> 30)) &* 0xBF58_476D_1CE4_E5B9
        z = (z ^ (z >> 27)) &* 0x94D0_49BB_1331_11EB
        return z ^ (z >> 31)
    }

    mutating func below(_ bound: Int) -> Int { Int(next() % UInt64(bound)) }
    mutating func flag() -> Bool { next() & 1 == 0 }
    mutating func pick<Element>(_ elements: [Element]) -> Element { elements[below(elements.count)] }

    mutating func text(_ longest: Int = 12) -> [UInt8] {
        (0..<below(longest + 1)).map { _ in UInt8(truncatingIfNeeded: next()) }
    }
    mutating func optionalText() -> [UInt8]? { flag() ? text() : nil }
    mutating func texts() -> [[UInt8]] { (0..<below(4)).map { _ in text() } }

    /// What 32 bits can carry and is not "any".
    mutating func version() -> Int64? {
        flag() ? nil : pick([0, 1, 7, Int64(Int32.max), Int64(Int32.min), -2])
    }

    mutating func access() -> [AccessEntry] {
        (0..<below(4)).map { _ in
            AccessEntry(
                Permissions(rawValue: Int32(truncatingIfNeeded: next())),
                ClientIdentity(scheme: text(), id: text())
            )
        }
    }

    mutating func stat() -> NodeStat {
        var stat = NodeStat()
        func long() -> Int64 { Int64(bitPattern: next()) }
        (stat.createRevision, stat.modRevision, stat.childRevision) = (long(), long(), long())
        (stat.createTime, stat.modTime) = (long(), long())
        (stat.version, stat.childVersion) = (Int64(Int32(truncatingIfNeeded: next())), Int64(below(100)))
        (stat.accessVersion, stat.childCount) = (Int64(below(100)), Int64(below(1 << 31)))
        stat.owner = flag() ? nil : SessionID(Int64(below(1 << 60)) + 1)
        stat.dataCount = below(1 << 20)
        return stat
    }

    // MARK: Requests

    mutating func change() -> WantedChange {
        switch below(6) {
        case 0: return WantedChange(operation: .delete(text(), version: version()))
        case 1: return WantedChange(operation: .setData(text(), optionalText(), version: version()))
        case 2: return WantedChange(operation: .setAccess(text(), access(), version: version()))
        default: return creation()
        }
    }

    private mutating func creation() -> WantedChange {
        let kind = pick(
            [.persistent, .ephemeral, .container, .timed(Int64(below(1 << 40 - 1)) + 1)] as [NodeKind])
        let isPlain = kind == .persistent || kind == .ephemeral
        let node = TreeOperation.Create(
            path: text(), data: optionalText(), access: access(), kind: kind,
            isSequential: kind != .container && flag())
        return WantedChange(operation: .create(node), wantsStat: !isPlain || flag())
    }

    /// One that may stand in a `multi`.
    private mutating func operation() -> WantedChange {
        switch below(4) {
        case 0: return WantedChange(operation: .check(text(), version: version()))
        case 1: return WantedChange(operation: .delete(text(), version: version()))
        case 2: return WantedChange(operation: .setData(text(), optionalText(), version: version()))
        default: return creation()
        }
    }

    private mutating func rearmedWatches() -> RearmedWatches {
        var watches = RearmedWatches(
            relativeZxid: Int64(bitPattern: next()), data: texts(), exist: texts(), child: texts())
        if flag() { (watches.persistent, watches.persistentRecursive) = (texts(), texts()) }
        return watches
    }

    mutating func request() -> ZooKeeperRequest {
        switch below(20) {
        case 0...3: .change(change())
        case 4...5: .multi((0..<below(6)).map { _ in operation() })
        case 6: .multiRead((0..<below(4)).map { _ in flag() ? .getData(text()) : .getChildren(text()) })
        case 7: .exists(text(), watch: flag())
        case 8: .getData(text(), watch: flag())
        case 9: .getChildren(text(), watch: flag(), wantsStat: flag())
        case 10: pick([.getACL(text()), .getEphemerals(prefix: text()), .getAllChildrenNumber(text())])
        case 11...12: .setWatches(rearmedWatches())
        case 13: .addWatch(text(), isRecursive: flag())
        case 14: .checkWatches(text(), pick(WatcherKind.allCases))
        case 15: .removeWatches(text(), pick(WatcherKind.allCases))
        case 16: .auth(scheme: text(), credentials: optionalText())
        case 17: .sasl(token: text())
        case 18: pick([.whoAmI, .ping, .closeSession, .sync(text())])
        default:
            .reconfig(
                Reconfiguration(
                    joining: optionalText(), leaving: optionalText(), members: optionalText(),
                    version: version()))
        }
    }

    // MARK: Replies

    /// One that the request may have.
    mutating func reply(to request: ZooKeeperRequest) -> ZooKeeperReply {
        if below(5) == 0 { return .refused(pick(ZooKeeperError.allCases)) }
        switch request {
        case .change(let change): return ZooKeeperReply(answer(to: change), wantsStat: change.wantsStat)
        case .multi(let changes):
            guard changes.isEmpty || flag() else {
                return .multiRefused(
                    pick(ZooKeeperError.allCases), at: below(changes.count), of: changes.count)
            }
            return ZooKeeperReply(changes.map { answer(to: $0) }, to: changes)
        case .multiRead(let reads):
            return .multi(
                reads.map {
                    if below(4) == 0 { return .refused(.noNode) }
                    if case .getData = $0 { return .data(optionalText(), stat()) }
                    return .names(NameList(texts()))
                })
        case .exists: return .stat(stat())
        case .getData, .reconfig: return .data(optionalText(), stat())
        case .getChildren(_, _, let wantsStat):
            return wantsStat ? .children(NameList(texts()), stat()) : .names(NameList(texts()))
        case .getACL: return .access(access(), stat())
        case .getEphemerals: return .names(NameList(texts()))
        case .getAllChildrenNumber, .addWatch: return .number(Int32(truncatingIfNeeded: next()))
        case .sasl: return .token(optionalText())
        case .sync(let path): return .path(path)
        case .whoAmI: return .identities(access().map(\.identity))
        case .setWatches, .checkWatches, .removeWatches, .auth, .ping, .closeSession: return .done
        }
    }

    private mutating func answer(to change: WantedChange) -> TreeAnswer {
        switch change.operation {
        case .create(let node): .created(node.path, stat())
        case .setData, .setAccess: .changed(stat())
        case .delete, .check, .collect: .done
        }
    }
}
