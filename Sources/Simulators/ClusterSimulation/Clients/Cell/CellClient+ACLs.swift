import Automata
import ChubbyProtocol
import Simulation

// The calls of clients that use ACLs, and of clients that leave their sessions idle.
extension CellClient {
    private static let directory: CellPath = CellPath.root.child(named: "d")
    /// Busy clients create and delete this file, and idle clients cache it or its absence.
    private static let flag: CellPath = CellPath.root.child(named: "flag")
    private static let listNames: [String] = ["team", "ops"]
    static let guardedNodes: [CellPath] = [directory, directory.child(named: "f"), flag]

    private func opening(_ path: CellPath, _ base: CellRequest, _ rights: HandleRights) -> Call {
        var request: CellRequest = base
        (request.path, request.handleNumber, request.rights) = (path.name(in: "local"), base.number, rights)
        (request.creation, request.isDirectory) = (.ifAbsent, path == Self.directory)
        return Call(method: .open, request: request, path: path)
    }

    /// Looks for a file without creating it, and then pauses for up to three leases.
    mutating func idleCall(
        _ base: CellRequest, _ plan: CellPlan, _ random: inout SeededRandom, at now: Instant
    )
        -> Call
    {
        if !profile.keepsHandle, let handle: [UInt8] = handles[Self.flag] {
            var request: CellRequest = base
            request.handle = handle
            return Call(method: .close, request: request, path: Self.flag)
        }
        pausedUntil = now + random.span(in: .zero...plan.lease * 3)
        var call: Call = opening(Self.flag, base, HandleRights(reads: true, writes: false))
        call.request.creation = .never
        return call
    }

    /// Rewrites an ACL file, or uses a guarded node with or without the right to do so.
    func guardedCall(
        _ base: CellRequest, _ plan: CellPlan, _ acls: CellACLChecker, _ random: inout SeededRandom
    )
        -> Call
    {
        let lists: [String] = Self.listNames.filter { acls.names(of: .accessLists.child(named: $0)) != nil }
        let editsList: Bool = plan.hasACLs && random.chance(lists.isEmpty ? 900_000 : 150_000)
        var path: CellPath = plan.hasACLs ? random.element(Self.guardedNodes) : Self.flag
        if path.parent == Self.directory, acls.names(of: Self.directory) == nil { path = Self.directory }
        if editsList { path = CellPath.accessLists.child(named: random.element(Self.listNames)) }
        let names: [String] = lists + lists + [""]
        let access = AccessNames(
            read: random.element(names), write: random.element(names), change: random.element(names))
        // The last line makes the contents unique.
        let lines: [String] =
            CellProfile.principals.filter { _ in random.coin() } + [
                "\(session.caller.session).\(base.number)"
            ]
        var request: CellRequest = base
        if path != Self.directory { request.contents = Array(lines.joined(separator: "\n").utf8) }
        // A client that opens a node again abandons its former handle.
        guard let handle: [UInt8] = handles[path], editsList || random.chance(700_000) else {
            if !editsList, path == Self.directory || random.coin() { request.access = access }
            let rights = HandleRights(
                reads: random.coin(), writes: editsList || random.coin(), changesAccess: random.coin())
            return opening(path, request, rights)
        }
        let methods: [CellMethod] = [.close, .setAccess, .getContentsAndStat, .delete]
        let method: CellMethod =
            editsList
            ? .setContents : random.element(methods + (path == Self.directory ? [] : [.setContents]))
        request.handle = handle
        if method == .setAccess { request.access = access }
        return Call(method: method, request: request, path: path)
    }
}
