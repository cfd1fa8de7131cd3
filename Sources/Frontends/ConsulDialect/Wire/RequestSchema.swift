import TextForms

/// The fields that one kind of object in a request may have: all that any release of Consul or its client libraries
/// sends, whether or not Synod uses them.
///
/// Any other field is refused, because it is probably a misspelling of one that matters, such as `Check`. A field with
/// an empty value is accepted, since it asks for nothing. Newer clients therefore work until they use a newer feature.
struct RequestSchema: Sendable {
    private let names: Set<[UInt8]>
    private let children: [[UInt8]: @Sendable () -> RequestSchema]
    /// For an object in which Consul accepts any field, so that clients may send others.
    private let refusesOnlyMisspellings: Bool

    /// - Parameters:
    ///   - names: The fields whose contents are not checked, separated by spaces.
    ///   - children: The fields that hold an object or a list of objects.
    private init(
        _ names: String, _ children: [String: @Sendable () -> RequestSchema] = [:],
        refusesOnlyMisspellings: Bool = false
    ) {
        self.refusesOnlyMisspellings = refusesOnlyMisspellings
        self.names = Set((names + " Namespace Partition").split(separator: " ").map(Self.folded))
        self.children = Dictionary(uniqueKeysWithValues: children.map { (Self.folded($0.key), $0.value) })
    }

    /// Clients write names in any letter case, and with or without underscores.
    private static func folded(_ name: some StringProtocol) -> [UInt8] {
        name.utf8.filter { $0 != UInt8(ascii: "_") }.map { (0x41...0x5A).contains($0) ? $0 | 0x20 : $0 }
    }

    private func resemblesKnownName(_ name: [UInt8]) -> Bool {
        let known: [String] = names.map { String(decoding: $0, as: UTF8.self) }
        return NearestName.of(String(decoding: name.prefix(32), as: UTF8.self), in: known) != nil
    }

    /// - Parameter failure: The words with which Consul begins this error for the endpoint.
    func refuseUnknownFields(in value: JSONValue, as failure: String = "Request decode failed")
        throws(ConsulFault)
    {
        if case .list(let elements) = value {
            for element in elements { try refuseUnknownFields(in: element, as: failure) }
        }
        guard case .members(let members) = value else { return }
        for member in members {
            let name: [UInt8] = Self.folded(member.name)
            if let child: () -> RequestSchema = children[name] {
                try child().refuseUnknownFields(in: member.value, as: failure)
            } else if !names.contains(name), !member.value.isZeroValue {
                // The limit on the fields bounds the cost of the comparisons.
                if refusesOnlyMisspellings, members.count <= 64, !resemblesKnownName(name) { continue }
                throw ConsulFault(
                    .badRequest, "\(failure): json: unknown field \"\(member.name.prefix(128))\"")
            }
        }
    }
}

extension RequestSchema {
    private static let indexes: String = "CreateIndex ModifyIndex"
    private static let serviceFields: String = """
        Kind ID Name Service Tags Address TaggedAddresses Meta Port Ports SocketPath EnableTagOverride Locality Proxy AI \
        ProxyDestination
        """
    private static let checkFields: String = """
        ID CheckID Name Notes Status Output Type ServiceID Token Script Args ScriptArgs Shell DockerContainerID HTTP Header \
        Method Body DisableRedirects H2PING H2PingUseTLS TCP TCPUseTLS UDP GRPC GRPCUseTLS OSService TLSServerName \
        TLSSkipVerify AliasNode AliasService Interval Timeout TTL SuccessBeforePassing FailuresBeforeWarning \
        FailuresBeforeCritical DeregisterCriticalServiceAfter OutputMaxSize ProxyHTTP ProxyGRPC
        """
    private static let grants: String = "Policies ServiceIdentities NodeIdentities TemplatedPolicies"
    private static let weights = RequestSchema("Passing Warning")

    // MARK: The agent

    static let agentService: RequestSchema = RequestSchema(
        "\(serviceFields) Token",
        [
            "Check": { agentCheck }, "Checks": { agentCheck }, "Weights": { weights },
            "Connect": { connect },
        ])
    private static let connect: RequestSchema = RequestSchema(
        "Native Proxy", ["SidecarService": { agentService }])
    static let agentCheck = RequestSchema(checkFields)
    static let checkUpdate = RequestSchema("Status Output")

    // MARK: The catalog

    static let registration = RequestSchema(
        "ID Node Address TaggedAddresses NodeMeta Datacenter Locality SkipNodeUpdate PeerName Token WriteRequest \(indexes)",
        ["Service": { catalogService }, "Check": { catalogCheck }, "Checks": { catalogCheck }])
    static let deregistration = RequestSchema(
        "Node Address Datacenter ServiceID CheckID PeerName Token WriteRequest")
    private static let catalogNode = RequestSchema(
        "ID Node Address TaggedAddresses Meta Datacenter Locality PeerName \(indexes)")
    private static let catalogService = RequestSchema(
        "\(serviceFields) Connect ContentHash Datacenter PeerName LocallyRegisteredAsSidecar \(indexes)",
        ["Weights": { weights }])
    private static let catalogCheck = RequestSchema(
        """
        Node CheckID Name Status Notes Output ServiceID ServiceName ServiceTags Type Interval Timeout ExposedPort \
        PeerName Definition \(indexes)
        """)

    // MARK: Sessions, transactions and prepared queries

    /// A misspelled `TTL` would give a lock that never expires.
    static let session = RequestSchema(
        "ID Name Node Datacenter LockDelay Behavior TTL Checks NodeChecks ServiceChecks \(indexes)",
        refusesOnlyMisspellings: true)

    static let transaction = RequestSchema(
        "",
        [
            "KV": { keyOperation }, "Node": { nodeOperation }, "Service": { serviceOperation },
            "Check": { checkOperation },
        ])
    private static let keyOperation = RequestSchema("Verb Key Value Flags Index Session")
    private static let nodeOperation = RequestSchema("Verb", ["Node": { catalogNode }])
    private static let serviceOperation = RequestSchema("Verb Node", ["Service": { catalogService }])
    private static let checkOperation = RequestSchema("Verb", ["Check": { catalogCheck }])

    static let query = RequestSchema(
        "ID Name Session Token Template DNS RaftIndex \(indexes)", ["Service": { serviceQuery }])
    private static let serviceQuery = RequestSchema(
        "Service SamenessGroup Failover OnlyPassing IgnoreCheckIDs Near Tags NodeMeta ServiceMeta Connect Peer"
    )

    // MARK: ACLs

    static let token = RequestSchema(
        """
        AccessorID SecretID Name Description Roles Local AuthMethod AuthMethodNamespace ExpirationTime ExpirationTTL \
        CreateTime IDPLogoutURL Hash Type Rules Legacy \(grants) \(indexes)
        """)
    static let policy = RequestSchema("ID Name Description Rules Datacenters Hash \(indexes)")
    static let role = RequestSchema("ID Name Description Hash Roles \(grants) \(indexes)")
}

extension ConsulRoute {
    /// The schema of the body that `ConsulRequest.fields` reads for this route, if it has one.
    var bodySchema: RequestSchema? {
        switch self {
        case .register: .registration
        case .deregister: .deregistration
        case .queries: .query
        case .access(.one(.token, _)): .token
        case .access(.one(.policy, _)): .policy
        case .access(.one(.role, _)): .role
        default: nil
        }
    }
}
