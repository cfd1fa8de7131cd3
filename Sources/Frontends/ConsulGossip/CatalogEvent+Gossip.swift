import Coordination
import MessagePack
import Serf

// Consul's user events as Serf carries them. Synod's agents read the events from the catalog instead.
extension CatalogEvent {
    private static let namePrefix: String = "consul:event:"
    /// Marks an event that is in the catalog already. HashiCorp's agents ignore unknown fields.
    private static let storedField: String = "synod"

    /// Nil for an event that is not Consul's, or that a server has fired.
    init?(gossiped event: UserEvent) {
        var decoder = MessagePackDecoder(event.payload[...])
        guard event.name.hasPrefix(Self.namePrefix), let fields: MessagePackValue = try? decoder.next(),
            fields[Self.storedField] == .null, let name: String = fields["n"].string, !name.isEmpty,
            name.utf8.allSatisfy({ $0 >= 0x20 })
        else { return nil }
        self.init(name: name, chance: UniqueID(fields["ID"].string ?? "")?.high ?? event.time)
        payload = fields["p"].bytes ?? []
        nodeFilter = fields["nf"].string ?? ""
        serviceFilter = fields["sf"].string ?? ""
        tagFilter = fields["tf"].string ?? ""
    }

    /// Whether `stored` is this event from gossip. The catalog keeps the first half of an event's ID.
    func isSame(as stored: CatalogEvent) -> Bool {
        id.high == stored.id.high && name == stored.name && payload == stored.payload
    }

    package func gossiped(as id: UniqueID) -> UserEvent {
        let fields: MessagePackValue = .record([
            "ID": .string("\(id)"), "n": .string(name), "p": payload.isEmpty ? .null : .bytes(payload),
            "nf": .string(nodeFilter), "sf": .string(serviceFilter), "tf": .string(tagFilter),
            "v": .unsigned(1),
            Self.storedField: .bool(true),
        ])
        return UserEvent(name: Self.namePrefix + name, payload: fields.encoded())
    }
}
