import Automata
import Coordination
import TextForms

extension CatalogSession {
    /// Reads a session's record in a snapshot of HashiCorp's Consul.
    init(snapshot fields: RequestFields) throws(ConsulFault) {
        self.init(node: try fields.text("Node") ?? "")
        name = try fields.text("Name") ?? ""
        behavior = try fields.text("Behavior") == "delete" ? .delete : .release
        if case .number(let text)? = fields.value["LockDelay"] {
            lockDelay = TimeSpan(nanoseconds: UInt64(text) ?? 0)
        }
        // Consul's own limits on a TTL can be configured, so they are not checked here.
        let text: String = try fields.text("TTL") ?? ""
        guard let nanoseconds: Int64 = text.isEmpty ? 0 : GoDuration.nanoseconds(text), nanoseconds >= 0
        else {
            throw ConsulFault("the session has the invalid TTL \"\(text)\"")
        }
        if nanoseconds > 0 {
            (ttl, span) = (text, Self.span(forTTLMilliseconds: UInt64(nanoseconds) / 1_000_000))
        }
        // Releases before 1.7 have only `Checks`.
        nodeChecks = (try fields.texts("NodeChecks") ?? []) + (try fields.texts("Checks") ?? [])
        for record: JSONValue in fields.all("ServiceChecks") {
            let check = RequestFields(record)
            if serviceChecks == nil { serviceChecks = [] }
            serviceChecks?.append(
                ServiceCheck(id: try check.text("ID") ?? "", namespace: try check.text("Namespace") ?? ""))
        }
    }
}
