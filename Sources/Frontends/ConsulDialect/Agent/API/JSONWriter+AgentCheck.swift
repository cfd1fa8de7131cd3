import Coordination

extension JSONWriter {
    /// Writes what `JSONValue.check` describes, without indexes and without building that value.
    func agentCheck(_ check: CatalogCheck, on node: String, of service: CatalogService?) {
        func member(_ name: StaticString, _ value: String) {
            raw(name)
            text(value)
        }
        member(#"{"Node":"#, node)
        member(#","CheckID":"#, check.id)
        member(#","Name":"#, check.name)
        member(#","Status":"#, check.status)
        member(#","Notes":"#, check.notes)
        member(#","Output":"#, check.output)
        member(#","ServiceID":"#, check.serviceID)
        member(#","ServiceName":"#, service?.name ?? "")
        raw(#","ServiceTags":["#)
        for tag in service?.tags ?? [] {
            separate()
            text(tag)
        }
        member(#"],"Type":"#, check.type)
        member(#","Interval":"#, check.interval)
        member(#","Timeout":"#, check.timeout)
        raw(#","ExposedPort":0,"Definition":"#)
        value(
            (check.definition.isEmpty ? nil : try? JSONReader.value(in: Array(check.definition.utf8)))
                ?? .members([]))
        raw(#","CreateIndex":0,"ModifyIndex":0}"#)
    }
}
