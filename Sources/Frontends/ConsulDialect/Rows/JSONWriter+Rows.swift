import Coordination

// Writes stored rows without decoding them. The bytes equal those of the forms in `PlaceForms.swift`, which
// filters and single rows use; `RowFormTests` compares the two.
extension JSONWriter {
    private func texts(_ list: StoredList?) {
        raw("[")
        if var list: StoredList = list {
            for _ in 0..<list.count {
                separate()
                text(list.nextString())
            }
        }
        raw("]")
    }

    private func pairs(_ list: StoredList?, ifAbsent absent: StaticString = "null") {
        guard var list: StoredList = list else { return raw(absent) }
        raw("{")
        for _ in 0..<list.count {
            separate()
            text(list.nextString())
            raw(":")
            text(list.nextString())
        }
        raw("}")
    }

    private func addresses(_ list: StoredList) {
        var list: StoredList = list
        raw("{")
        for _ in 0..<list.count {
            separate()
            text(list.nextString())
            raw(#":{"Address":"#)
            text(list.nextString())
            raw(#","Port":"#)
            number(list.nextNumber())
            raw("}")
        }
        raw("}")
    }

    private func weights(of service: ServiceRow) {
        raw(#"{"Passing":"#)
        number(service.weights.passing)
        raw(#","Warning":"#)
        number(service.weights.warning)
        raw("}")
    }

    private func endObject(created: Int64, modified: Int64) {
        raw(#","CreateIndex":"#)
        number(created)
        raw(#","ModifyIndex":"#)
        number(modified)
        raw("}")
    }

    private func beginObject(_ node: NodeRow, in datacenter: String) {
        raw(#"{"ID":"#)
        text(node.id)
        raw(#","Node":"#)
        text(node.name)
        raw(#","Address":"#)
        text(node.address)
        raw(#","Datacenter":"#)
        text(datacenter)
        raw(#","TaggedAddresses":"#)
        pairs(node.taggedAddresses)
    }

    func node(_ node: NodeRow, in datacenter: String) {
        beginObject(node, in: datacenter)
        raw(#","Meta":"#)
        pairs(node.meta)
        endObject(created: node.created, modified: node.modified)
    }

    func service(_ service: ServiceRow) throws {
        guard !service.hasMesh else { return value(.service(try service.decoded())) }
        raw(#"{"ID":"#)
        text(service.id)
        raw(#","Service":"#)
        text(service.name)
        raw(#","Tags":"#)
        texts(service.tags)
        raw(#","Address":"#)
        text(service.address)
        if let tagged: StoredList = service.taggedAddresses {
            raw(#","TaggedAddresses":"#)
            addresses(tagged)
        }
        raw(#","Meta":"#)
        pairs(service.meta)
        if service.port != 0 {
            raw(#","Port":"#)
            number(service.port)
        }
        raw(#","Weights":"#)
        weights(of: service)
        raw(#","EnableTagOverride":"#)
        flag(service.enablesTagOverride)
        raw(#","Proxy":{"Mode":"","MeshGateway":{},"Expose":{}},"Connect":{}"#)
        endObject(created: service.created, modified: service.modified)
    }

    /// An element of `catalog/service`.
    func offer(_ node: NodeRow, _ service: ServiceRow, in datacenter: String) throws {
        guard !service.hasMesh else {
            return value(.offer(try node.decoded(), try service.decoded(), in: datacenter))
        }
        beginObject(node, in: datacenter)
        raw(#","NodeMeta":"#)
        pairs(node.meta)
        raw(#","ServiceKind":"","ServiceID":"#)
        text(service.id)
        raw(#","ServiceName":"#)
        text(service.name)
        raw(#","ServiceTags":"#)
        texts(service.tags)
        raw(#","ServiceAddress":"#)
        text(service.address)
        if let tagged: StoredList = service.taggedAddresses {
            raw(#","ServiceTaggedAddresses":"#)
            addresses(tagged)
        }
        raw(#","ServiceWeights":"#)
        weights(of: service)
        raw(#","ServiceMeta":"#)
        pairs(service.meta, ifAbsent: "{}")
        raw(#","ServicePort":"#)
        number(service.port)
        raw(#","ServiceSocketPath":"","ServiceEnableTagOverride":"#)
        flag(service.enablesTagOverride)
        raw(#","ServiceProxy":{"Mode":"","MeshGateway":{},"Expose":{}},"ServiceConnect":{}"#)
        endObject(created: service.created, modified: service.modified)
    }

    /// - Parameter service: nil for a check of the node itself.
    func check(_ check: CheckRow, on node: NodeRow, of service: ServiceRow?) {
        raw(#"{"Node":"#)
        text(node.name)
        raw(#","CheckID":"#)
        text(check.id)
        raw(#","Name":"#)
        text(check.name)
        raw(#","Status":"#)
        text(check.status)
        raw(#","Notes":"#)
        text(check.notes)
        raw(#","Output":"#)
        text(check.output)
        raw(#","ServiceID":"#)
        text(check.serviceID)
        raw(#","ServiceName":"#)
        text(service?.name ?? UnsafeRawBufferPointer(start: nil, count: 0))
        raw(#","ServiceTags":"#)
        texts(service?.tags)
        raw(#","Type":"#)
        text(check.type)
        raw(#","Interval":"#)
        text(check.interval)
        raw(#","Timeout":"#)
        text(check.timeout)
        raw(#","ExposedPort":0,"Definition":"#)
        if check.definition.isEmpty {
            raw("{}")
        } else {
            value((try? JSONReader.value(in: [UInt8](check.definition))) ?? .object([:]))
        }
        endObject(created: check.created, modified: check.modified)
    }

    /// An element of `health/service`.
    func instance(_ node: NodeRow, _ service: ServiceRow, _ checks: [CheckRow], in datacenter: String) throws
    {
        raw(#"{"Node":"#)
        self.node(node, in: datacenter)
        raw(#","Service":"#)
        try self.service(service)
        raw(#","Checks":["#)
        for check: CheckRow in checks {
            separate()
            self.check(check, on: node, of: check.serviceID.isEmpty ? nil : service)
        }
        raw("]}")
    }

    func key(_ key: UnsafeRawBufferPointer, _ row: KeyRow) {
        raw(#"{"LockIndex":"#)
        number(row.lockIndex)
        raw(#","Key":"#)
        text(key)
        raw(#","Flags":"#)
        number(row.flags)
        raw(#","Value":"#)
        if row.value.isEmpty { raw("null") } else { base64(row.value) }
        if let session: UniqueID = row.session {
            raw(#","Session":"#)
            uuid(high: session.high, low: session.low)
        }
        endObject(created: row.created, modified: row.modified)
    }

    func session(_ id: UniqueID, _ session: SessionRow) {
        raw(#"{"ID":"#)
        uuid(high: id.high, low: id.low)
        raw(#","Name":"#)
        text(session.name)
        raw(#","Node":"#)
        text(session.node)
        raw(#","LockDelay":"#)
        number(session.lockDelayNanoseconds)
        raw(session.behavior == .release ? #","Behavior":"release","TTL":"# : #","Behavior":"delete","TTL":"#)
        text(session.ttl)
        raw(#","NodeChecks":["#)
        var nodeChecks: StoredList = session.nodeChecks
        for _ in 0..<nodeChecks.count {
            separate()
            text(nodeChecks.nextString())
        }
        if var checks: StoredList = session.serviceChecks {
            raw(#"],"ServiceChecks":["#)
            for _ in 0..<checks.count {
                separate()
                raw(#"{"ID":"#)
                text(checks.nextString())
                raw(#","Namespace":"#)
                text(checks.nextString())
                raw("}")
            }
            raw("]")
        } else {
            raw(#"],"ServiceChecks":null"#)
        }
        endObject(created: session.created, modified: session.created)
    }
}
