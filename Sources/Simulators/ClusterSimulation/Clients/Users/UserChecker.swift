import Automata
import Coordination
import Member
import Paxos

/// Compares the commands of etcd's users with `UserModel`, at their position in the log: who is refused and
/// why, what the stored users and roles are, and which ranges a server would let each user read or watch.
struct UserChecker {
    private(set) var model = UserModel()
    /// The requests by their encoding, so that the checker does not depend on the product's decoder.
    private var requests: [[UInt8]: UserRequest] = [:]
    private(set) var points: [MemberPoint: Int] = [:]

    mutating func onSent(_ request: UserRequest) { requests[request.payload.bytes] = request }

    /// Throws `Violation`, and what the store throws.
    mutating func onApplied(
        _ payload: Payload, _ outcome: any SpaceOutcome, from old: MemoryStore, to new: MemoryStore
    )
        throws
    {
        guard !requests.isEmpty else { return }
        let found: LedgerRefusal? = Self.authorizationFailure(in: outcome)
        guard let request: UserRequest = requests[payload.bytes] else {
            guard found != nil else { return }
            throw Violation(.state, "a command of root or of a member ends as \(outcome)")
        }
        let expected: LedgerRefusal? = try model.refusal(of: request) { lease in
            try old.read { try KeyValueReader($0).keys(of: lease) }
        }
        guard found == expected else {
            throw Violation(
                .state, "\(request) ends as \(outcome), and its refusal should be \(expected as Any)")
        }
        if expected != nil {
            points[.permissionDenied, default: 0] += expected == .permissionDenied ? 1 : 0
            guard
                try old.read({ try LedgerReader($0).revision() })
                    == new.read({ try LedgerReader($0).revision() })
            else { throw Violation(.state, "\(request) is refused and changes keys") }
        }
        guard case .administration(let command) = request.action else { return }
        if expected == nil { try checkOutcome(outcome as? UserOutcome, of: command) }
        try new.read { store in
            guard try UserModel(UserReader(store)) == model else {
                throw Violation(.state, "the users and roles differ from the model after \(request)")
            }
            try checkGrants(UserReader(store))
        }
    }

    private mutating func checkOutcome(_ outcome: UserOutcome?, of command: UserCommand) throws(Violation) {
        var found: UserRefusal?
        if case .refused(let refusal, _)? = outcome { found = refusal }
        if found == .ledger(.corrupt) { return }
        let expected: UserRefusal? = model.apply(command)
        guard outcome != nil, found == expected else {
            throw Violation(
                .state, "\(command) ends as \(outcome as Any), and its refusal should be \(expected as Any)")
        }
    }

    /// Reads and watches do not pass through the log. A server authorizes them with `KeyGrants`.
    private func checkGrants(_ reader: UserReader) throws {
        let bounds: [[UInt8]] = UserWorkload.bounds
        // These ranges span two neighboring intervals each, which different permissions may cover.
        let ranges: [KeyRange] = zip(bounds, bounds.dropFirst(2) + [[]]).map { KeyRange(key: $0, end: $1) }
        for name in UserWorkload.users {
            let grants: KeyGrants = try reader.grants(of: name)
            for range in ranges
            where grants.mayRead(range) != model.allows(name, to: .read, range)
                || grants.mayWrite(range) != model.allows(name, to: .write, range)
            {
                throw Violation(.state, "the permissions of user \(name) on \(range) differ from the model")
            }
        }
    }

    private static func authorizationFailure(in outcome: any SpaceOutcome) -> LedgerRefusal? {
        var found: LedgerRefusal?
        if case .refused(.ledger(let refusal), _)? = outcome as? KeyValueOutcome { found = refusal }
        if case .refused(.ledger(let refusal), _)? = outcome as? UserOutcome { found = refusal }
        if case .refused(let refusal, _)? = outcome as? LedgerOutcome { found = refusal }
        return [.userMissing, .rulesChanged, .permissionDenied].contains(found) ? found : nil
    }
}

extension MemberJudge {
    /// The entry is the last one that was applied.
    mutating func checkUsers(_ entry: Entry, _ outcome: (any SpaceOutcome)?) throws(Violation) {
        guard case .payload(_, let payload) = entry, let outcome else { return }
        do {
            try users.onApplied(
                payload, outcome, from: stores[stores.count - 2], to: stores[stores.count - 1])
        } catch let violation as Violation {
            throw Violation(violation.rule, "in \(last), \(violation.detail)")
        } catch {
            throw Violation(.state, "the users cannot be read in \(last): \(error)")
        }
    }
}
