import Coordination

/// Commands of the tree over few paths, so that they often meet.
struct RandomTreeCommands {
    var numbers: SeededNumbers
    private var time: Int64 = 1000

    init(seed: UInt64) { numbers = SeededNumbers(seed: seed) }

    /// Makes the nodes below which limits may stand.
    static let beginning: [TreeCommand] = [
        .openSession(milliseconds: 1000, password: bytes("secret")),
        .change(
            TreeChangeRequest(
                ["/a", "/a/a", "/a/zookeeper_stats", "/a/a/zookeeper_stats"].map {
                    .create(.init(path: bytes("/zookeeper/quota" + $0)))
                }, by: TreeActor(session: SessionID(1), attachment: 1), at: 0)),
    ]

    /// The sessions that it names are mostly those of the tree.
    mutating func command(after tree: NaiveTree) -> TreeCommand {
        time += Int64(numbers.below(20))
        switch tree.sessions.isEmpty && numbers.chance(60) ? 0 : numbers.below(100) {
        case 0..<3: return .openSession(milliseconds: 100 * Int64(numbers.below(100)), password: password())
        case 3..<6: return .resumeSession(session(of: tree), milliseconds: 1000, password: password())
        case 6..<7:
            let session = session(of: tree)
            return .closeSession(session, attachment: attachment(of: session, in: tree))
        case 7..<11: return .collect((0..<numbers.below(20)).map { _ in path() }, at: time)
        case 11 where numbers.chance(30):
            return .configure(bytes(numbers.pick(["server.1=a", "server.1=a\nserver.2=b", ""])), at: time)
        case 11: return .mirror(bytes(numbers.pick(["", "/tree", "/other", "/tree"])))
        case 12..<75: return .change(request([operation()], after: tree))
        default: return .change(request((0..<numbers.below(5)).map { _ in operation() }, after: tree))
        }
    }

    private mutating func password() -> [UInt8] { numbers.chance(10) ? bytes("guess") : bytes("secret") }

    private mutating func session(of tree: NaiveTree) -> SessionID {
        let known = tree.sessions.keys.sorted()
        return known.isEmpty || numbers.chance(3) ? SessionID(Int64(numbers.below(9))) : numbers.pick(known)
    }

    private mutating func attachment(of session: SessionID, in tree: NaiveTree) -> Int64 {
        numbers.chance(3) ? 1 : tree.sessions[session]?.attachment ?? 1
    }

    private mutating func request(_ operations: [TreeOperation], after tree: NaiveTree) -> TreeChangeRequest {
        let session = session(of: tree)
        var actor = TreeActor(session: session, attachment: attachment(of: session, in: tree))
        actor.identities = [ClientIdentity("ip", numbers.pick(["10.1.2.3", "11.0.0.1"]))]
        if numbers.chance(60) { actor.identities.append(ClientIdentity("digest", "u:1")) }
        actor.isSuperuser = numbers.chance(10)
        if numbers.chance(30) {
            // Now and then one is missing, or comes late.
            let last = tree.sessions[session]?.lastChange ?? 0
            actor.predecessor = last + (numbers.chance(10) ? 1 : 0)
            actor.number = last + (numbers.chance(10) ? 0 : 1 + Int64(numbers.below(3)))
        }
        var request = TreeChangeRequest(operations, by: actor, at: time - Int64(numbers.below(10)))
        request.enforcesQuotas = numbers.chance(70)
        return request
    }

    // MARK: operations

    private mutating func operation() -> TreeOperation {
        switch numbers.below(100) {
        case 0..<45: return .create(create())
        case 45..<65: return .delete(path(), version: version())
        case 65..<80: return .setData(path(), data(), version: version())
        case 80..<88: return .setAccess(path(), access(), version: version())
        case 88..<95: return .check(path(), version: version())
        default: return .collect(path())
        }
    }

    private mutating func create() -> TreeOperation.Create {
        let isLimit = numbers.chance(10)
        let limits = ["countHardLimit", "byteHardLimit"].map { "\($0)=\(numbers.below(8))" }
        let kinds: [NodeKind] = [.persistent, .persistent, .ephemeral, .ephemeral, .container, .timed(50)]
        return TreeOperation.Create(
            path: isLimit ? limitsPath() : path(),
            data: isLimit ? bytes(numbers.chance(50) ? limits[0] : limits.joined(separator: ";")) : data(),
            access: numbers.chance(85) ? [AccessEntry(.all, .anyone)] : access(), kind: numbers.pick(kinds),
            isSequential: !isLimit && numbers.chance(25))
    }

    private mutating func version() -> Int64? { numbers.chance(60) ? nil : Int64(numbers.below(4)) - 1 }

    private mutating func data() -> [UInt8]? {
        numbers.chance(10) ? nil : [UInt8](repeating: 120, count: numbers.below(6))
    }

    private mutating func access() -> [AccessEntry] {
        (0..<(numbers.chance(5) ? 0 : 1 + numbers.below(3))).map { _ in
            let identity = numbers.pick([
                ClientIdentity.anyone, ClientIdentity("digest", "u:1"), ClientIdentity("ip", "10.0.0.0/8"),
                ClientIdentity("auth", ""),
            ])
            let known = numbers.chance(2) ? ClientIdentity("other", "x") : identity
            return AccessEntry(
                numbers.chance(70) ? .all : Permissions(rawValue: Int32(numbers.below(32))), known)
        }
    }

    // MARK: paths

    private mutating func limitsPath() -> [UInt8] {
        bytes(
            "/zookeeper/quota" + numbers.pick(["/a", "/a", "/a/a", "", "/zookeeper"]) + "/zookeeper_limits")
    }

    mutating func path() -> [UInt8] {
        switch numbers.below(100) {
        case 0..<5:
            return bytes(
                numbers.pick([
                    "", "/", "a", "a/b", "//", "/a/", "/a//b", "/a/.", "/..", "/a/\0", "/zookeeper/config",
                ]))
        case 5..<8: return limitsPath()
        case 8..<15:
            return bytes(
                "/zookeeper/quota"
                    + numbers.pick([
                        "", "/a", "/a/a", "/a/zookeeper_stats", "/a/a/zookeeper_stats", "/zookeeper",
                    ]))
        default:
            // Half of them are below the node that may have a quota.
            var path = numbers.chance(50) ? "/a" : ""
            for _ in 0...numbers.below(numbers.below(3) + 1) {
                path += "/" + numbers.pick(["a", "b", "a!", "a0", "c"])
            }
            return bytes(path)
        }
    }
}
