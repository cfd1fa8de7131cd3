import ChubbyProtocol

/// What the ACLs allow the principal of one session.
///
/// - Only an authenticated principal passes a named ACL, so a master that does not authenticate its clients serves only
///   what is open to all.
/// - The length and the checksum of a file give a short secret away, so they need the permission to read the file.
struct CellPermissions: Sendable {
    private static let remedy: String =
        "start every member with --chubby-ca-file, and with --chubby-administrator for a principal that bypasses ACLs"

    let principal: String
    let isAuthenticated: Bool
    let rules: CellRules

    func passes(_ list: String, _ reader: CellReader) throws -> Bool {
        try isAuthenticated ? reader.lets(principal, by: list, rules) : list.isEmpty
    }

    /// Throws unless the ACLs of the node with this name grant all of `rights`.
    func check(_ rights: HandleRights, by access: AccessNames, on name: String, _ reader: CellReader) throws {
        for (isWanted, list, verb) in [
            (rights.reads, access.read, "read"), (rights.writes, access.write, "write"),
            (rights.changesAccess, access.change, "change the ACLs of"),
        ] where try isWanted && !passes(list, reader) {
            let cause: String =
                isAuthenticated
                ? "does not include that principal"
                : "admits only authenticated principals, and this cell does not authenticate its clients; "
                    + Self.remedy
            throw CellRefusal(
                .denied, "\"\(principal)\" may not \(verb) \(name): the ACL \"\(list)\" \(cause)")
        }
    }

    /// Throws for ACLs that would lock every client out, because none is authenticated.
    func checkAssigning(_ access: AccessNames?, to name: String) throws(CellRefusal) {
        guard !isAuthenticated, let access, access != AccessNames() else { return }
        throw CellRefusal(
            .denied,
            "cannot set an ACL on \(name): this cell does not authenticate its clients; \(Self.remedy)")
    }

    /// The response without the length and the checksum of the files that the principal may not read. A response that
    /// lacks them is not cacheable, because a change of an ACL file would not invalidate it.
    func concealing(_ answer: CellAnswer, _ reader: CellReader) throws -> CellAnswer {
        var answer: CellAnswer = answer
        var verdicts: [(list: String, passes: Bool)] = []
        func mayRead(_ stat: CellStat) throws -> Bool {
            let list: String = stat.access.read
            guard !list.isEmpty, !stat.isDirectory else { return true }
            if let known = verdicts.first(where: { $0.list.utf8.elementsEqual(list.utf8) }) {
                return known.passes
            }
            let verdict: Bool = try passes(list, reader)
            verdicts.append((list, verdict))
            return verdict
        }
        if let stat: CellStat = answer.stat, try !mayRead(stat) {
            (answer.stat, answer.isCacheable) = (stat.concealed, false)
        }
        for index in answer.children.indices where try !mayRead(answer.children[index].stat) {
            (answer.children[index].stat, answer.isCacheable) = (answer.children[index].stat.concealed, false)
        }
        return answer
    }
}

extension CellStat {
    fileprivate var concealed: CellStat {
        var stat: CellStat = self
        (stat.length, stat.checksum) = (0, 0)
        return stat
    }
}

extension Tenure {
    func permissions(of session: UInt64) -> CellPermissions {
        CellPermissions(
            principal: table.sessions[session]?.principal ?? "",
            isAuthenticated: settings.authenticatesPrincipals,
            rules: settings.rules)
    }
}
