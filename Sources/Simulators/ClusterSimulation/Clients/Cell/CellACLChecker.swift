import ChubbyProtocol
import Coordination

/// A reference model of the cell's ACLs, built from the writes in the log. It keeps every version, because a
/// call is correct if any state between its invocation and its response explains the response.
struct CellACLChecker {
    private struct State: Equatable {
        /// The ACL names of each node that exists.
        var nodes: [CellPath: AccessNames] = [.root: AccessNames(), .accessLists: AccessNames()]
        /// The lines of each ACL file.
        var lists: [CellPath: [String]] = [:]

        func allows(_ principal: String, _ rights: HandleRights, by names: AccessNames) -> Bool {
            let needs: [(isWanted: Bool, list: String)] = [
                (rights.reads, names.read), (rights.writes, names.write),
                (rights.changesAccess, names.change),
            ]
            return principal == CellProfile.administrator
                || needs.allSatisfy {
                    !$0.isWanted || $0.list.isEmpty
                        || lists[CellPath.accessLists.child(named: $0.list), default: []].contains(principal)
                }
        }
    }

    private var versions: [State] = [State()]

    var version: Int { versions.count - 1 }

    /// Nil if the node does not exist.
    func names(of path: CellPath) -> AccessNames? { versions[version].nodes[path] }

    mutating func onWritten(_ write: NodeWrite, _ stat: CellStat?) throws(Violation) {
        var state: State = versions[version]
        var contents: [UInt8]?
        switch write.change {
        case .create(_, _, let initial, let names):
            state.nodes[write.path] = names ?? write.path.parent.flatMap { state.nodes[$0] }
            contents = initial
        case .setContents(let new, _): contents = new
        case .setAccess(let names, _): state.nodes[write.path] = names
        case .delete: (state.nodes[write.path], state.lists[write.path]) = (nil, nil)
        case .acquire: break
        }
        if let contents, write.path.parent == .accessLists {
            state.lists[write.path] = contents.split(separator: 0x0A).map {
                String(decoding: $0, as: UTF8.self)
            }
        }
        guard stat?.access == state.nodes[write.path] else {
            throw Violation(
                .state,
                "\(write.path) has the ACLs \(stat?.access as Any) instead of \(state.nodes[write.path] as Any)"
            )
        }
        if state != versions[version] { versions.append(state) }
    }

    /// Checks the response to a call of the client.
    func check(_ result: Result<CellAnswer, CellRefusal>, of call: CellClient.Call, by client: CellClient)
        throws(Violation)
    {
        if case .failure(let refusal) = result, refusal.kind != .denied { return }
        let answer: CellAnswer? = try? result.get()
        let rights: HandleRights = client.rights[call.path] ?? HandleRights()
        let principal: String = client.profile.principal
        let isRight: Bool =
            switch call.method {
            case .open: versions[(call.aclVersion ?? 0)...].contains { explains($0, answer, call, principal) }
            case .getContentsAndStat: rights.reads == (answer != nil)
            case .setContents, .delete, .acquire, .tryAcquire: rights.writes == (answer != nil)
            case .setAccess: rights.changesAccess == (answer != nil)
            default: answer != nil
            }
        guard !isRight else { return }
        throw Violation(
            .session, "\(call.method) of \(call.path) by \"\(principal)\" contradicts the ACLs: \(result)")
    }

    /// - Parameter answer: Nil if the call to `Open` was denied.
    private func explains(_ state: State, _ answer: CellAnswer?, _ call: CellClient.Call, _ principal: String)
        -> Bool
    {
        if let names: AccessNames = state.nodes[call.path] {
            guard state.allows(principal, call.request.rights, by: names) else { return answer == nil }
            return answer?.stat?.access == names && answer?.isCreated == false
        }
        guard call.request.creation != .never else { return answer != nil && answer?.stat == nil }
        guard let names: AccessNames = call.path.parent.flatMap({ state.nodes[$0] }) else { return false }
        let mayCreate: Bool = state.allows(principal, HandleRights(reads: false, writes: true), by: names)
        return mayCreate ? answer?.isCreated == true : answer == nil
    }
}
