import Coordination

/// An agent on a machine without data. It hands its clients' requests on, and they are about its node.
public enum RemoteAgent {
    /// Which node it is the agent of.
    public static let nodeHeader = "X-Synod-Agent"
    /// By which token it may speak for the node.
    public static let tokenHeader = "X-Synod-Agent-Token"
    /// Says `on` where the agent runs programs as checks.
    public static let scriptsHeader = "X-Synod-Agent-Scripts"
    /// The check that says whether it is there; as that of a member, on which sessions depend.
    public static let check = MemberNodes.check

    /// Nodes that have such an agent, or had one.
    static func nodes(
        in reader: SeenCatalog, using index: CatalogIndex, besides members: [ServiceMember]
    ) throws -> [(node: CatalogNode, check: CatalogCheck)] {
        try index.clientAgentCandidates(in: reader).compactMap {
            node -> (node: CatalogNode, check: CatalogCheck)? in
            guard !members.contains(where: { $0.name == node.name }) else { return nil }
            let found = try reader.all.registeredCheck(Self.check, on: node.name)
            return found.flatMap { $0.span > 0 ? (node, $0) : nil }
        }
    }
}

extension CatalogCheck {
    /// What whoever runs it has to know.
    var plan: JSONValue {
        .object([
            "CheckID": .text(id), "Name": .text(name), "Status": .text(status), "Output": .text(output),
            "ServiceID": .text(serviceID), "Type": .text(type), "Interval": .text(interval),
            "Probe": .text(probe),
            "EndsServiceAfter": .number(endsServiceAfter),
        ])
    }

    /// From its plan.
    init(plan: JSONValue) throws(ConsulFault) {
        let fields = RequestFields(plan)
        self.init(id: try fields.text("CheckID") ?? "")
        name = try fields.text("Name") ?? ""
        status = try fields.text("Status") ?? ""
        output = try fields.text("Output") ?? ""
        serviceID = try fields.text("ServiceID") ?? ""
        type = try fields.text("Type") ?? ""
        interval = try fields.text("Interval") ?? ""
        probe = try fields.text("Probe") ?? ""
        endsServiceAfter = UInt64(clamping: try fields.number("EndsServiceAfter") ?? 0)
    }
}
