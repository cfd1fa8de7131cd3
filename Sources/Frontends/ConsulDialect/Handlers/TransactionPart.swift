import Coordination
import TextForms

/// One element of a transaction's body: a parsed operation, or the reason why it is invalid.
struct TransactionPart: Sendable {
    var operation: TransactionOperation?
    var fault = ""
    var writes = false

    init(_ operation: TransactionOperation) {
        self.operation = operation
        writes = !operation.changesNothing
    }

    init(fault: String, writes: Bool = false) { (self.fault, self.writes) = (fault, writes) }

    static func key(_ value: JSONValue) throws(ConsulFault) -> TransactionPart {
        let fields = RequestFields(value)
        func fault(_ text: String) -> ConsulFault {
            ConsulFault(.badRequest, "Failed to parse body: \(text)")
        }
        func number(_ name: String) throws(ConsulFault) -> UInt64 {
            switch value[name] {
            case nil, .null: return 0
            case .number(let text):
                guard let number = UInt64(text) else {
                    throw fault("json: \(name) is not a non-negative integer")
                }
                return number
            default: throw fault("json: \(name) is not a number")
            }
        }
        let verb = try fields.text("Verb") ?? ""
        let key = Array((try fields.text("Key") ?? "").utf8)
        let (flags, index) = (try number("Flags"), try number("Index"))
        let content: [UInt8]
        do { content = try Base64.decode(try fields.text("Value") ?? "") } catch let error as Base64.Fault {
            throw fault("illegal base64 data at input byte \(error.place)")
        } catch { throw (error as? ConsulFault) ?? fault("\(error)") }
        let text = try fields.text("Session") ?? ""
        let session = UniqueID(text)
        func put(_ condition: KeyOperation.Condition) -> KeyOperation {
            .put(key, value: content, flags: flags, condition)
        }
        let operation: KeyOperation?
        switch verb {
        case "set": operation = put(.none)
        case "cas": operation = put(.index(index))
        case "lock": operation = session.map { put(.acquired(by: $0)) }
        case "unlock": operation = session.map { put(.released(by: $0)) }
        case "delete": operation = .delete(key, index: nil)
        case "delete-cas": operation = .delete(key, index: index)
        case "delete-tree": operation = .deleteTree(key)
        case "get": operation = .get(key, orEmpty: false)
        case "get-or-empty": operation = .get(key, orEmpty: true)
        case "get-tree": operation = .getTree(key)
        case "check-index": operation = .checkIndex(key, index)
        case "check-session": operation = session.map { .checkSession(key, $0) }
        case "check-not-exists": operation = .checkAbsence(key)
        default: return TransactionPart(fault: "unknown KV verb \"\(verb)\"")
        }
        guard let operation else {
            return TransactionPart(
                fault: text.isEmpty ? "missing session" : "invalid session \"\(text)\"",
                writes: verb != "check-session")
        }
        guard !key.isEmpty || verb.hasSuffix("-tree") else {
            return TransactionPart(fault: "Must provide key", writes: !operation.changesNothing)
        }
        return TransactionPart(.key(operation))
    }

    static func place(_ kind: String, _ value: JSONValue) throws(ConsulFault) -> TransactionPart {
        let fields = RequestFields(value)
        let verbs: [String: PlaceOperation.Verb] = [
            "get": .get, "set": .set, "cas": .setAtIndex, "delete": .delete, "delete-cas": .deleteAtIndex,
        ]
        let word = try fields.text("Verb") ?? ""
        guard let verb = verbs[word] else {
            return TransactionPart(fault: "unknown \(kind) verb \"\(word)\"")
        }
        let inner = RequestFields(value[kind] ?? .null)
        let (node, place): (String, PlaceOperation.Place)
        switch kind {
        case "Node":
            let wanted = try inner.node()
            (node, place) = (wanted.name, .node(wanted))
        case "Service":
            node = try fields.text("Node") ?? ""
            place = .service(try inner.service(), on: node)
        default:
            node = try inner.text("Node") ?? ""
            place = .check(try inner.check(), on: node)
        }
        guard !node.isEmpty else { return TransactionPart(fault: "Must provide node", writes: verb != .get) }
        let index = UInt64(max(0, try inner.number("ModifyIndex") ?? 0))
        return TransactionPart(.place(PlaceOperation(verb, place, index: index)))
    }
}

extension OperationRefusal {
    /// The error of a failed operation, in Consul's words.
    func message(for operation: TransactionOperation) -> String {
        switch (self, operation) {
        case (.key(let refusal), .key(let operation)): return Self.message(refusal, of: operation)
        case (.noNode, _): return "Missing node registration"
        case (.noService, _): return "Missing service registration"
        case (_, .place(let operation)):
            let name =
                switch operation.place {
                case .node(let node): "node \"\(node.name)\""
                case .service(let service, let node): "service \"\(service.id)\" on node \"\(node)\""
                case .check(let check, let node): "check \"\(check.id)\" on node \"\(node)\""
                }
            guard self == .staleIndex else { return "\(name) doesn't exist" }
            return "failed to \(operation.verb == .deleteAtIndex ? "delete" : "set") \(name), index is stale"
        default: return "\(self)"
        }
    }

    private static func message(_ refusal: KeyRefusal, of operation: KeyOperation) -> String {
        let check =
            switch operation {
            case .checkIndex: "failed to check index, "
            case .checkSession: "failed to check session, "
            default: ""
            }
        let name = "key \"\(String(decoding: operation.key, as: UTF8.self))\""
        switch (refusal, operation) {
        case (.staleIndex, .delete): return "failed to delete \(name), index is stale"
        case (.staleIndex, _): return "failed to set \(name), index is stale"
        case (.held, _): return "failed to lock \(name), lock is already held"
        case (.delayed, _): return "failed to lock \(name) due to lock delay"
        case (.notHeld, _): return "failed to unlock \(name), lock isn't held, or is held by another session"
        case (.noSession(let id), _): return "invalid session \"\(id)\""
        case (.absent, _): return "\(check)\(name) doesn't exist"
        case (.present, _): return "\(name) exists"
        case (.otherIndex(let current), .checkIndex(_, let wanted)):
            return "failed index check for \(name), current modify index \(current) != \(wanted)"
        case (.otherSession(let current), .checkSession(_, let wanted)):
            let holder = current.map { "\($0)" } ?? ""
            return "failed session check for \(name), current session \"\(holder)\" != \"\(wanted)\""
        case (.lockIndexExhausted, _): return "failed to lock \(name), its LockIndex has reached the maximum"
        case (.otherIndex, _), (.otherSession, _), (.fenced, _): return "\(refusal)"
        }
    }
}

extension KeyOperation {
    /// The key that it is about, or the beginning of several.
    var key: [UInt8] {
        switch self {
        case .put(let key, _, _, _), .delete(let key, _), .deleteTree(let key), .get(let key, _),
            .getTree(let key),
            .checkIndex(let key, _), .checkSession(let key, _), .checkAbsence(let key):
            key
        }
    }
}
