import ConsulWire
import Coordination
import TextForms

extension CatalogService {
    /// An address is told by its kind as well.
    fileprivate mutating func completeAddresses() {
        guard !address.isEmpty else { return }
        let family = address.contains(":") ? "ipv6" : "ipv4"
        var all = taggedAddresses ?? []
        for name in ["lan_\(family)", "wan_\(family)"] where !all.contains(where: { $0.name == name }) {
            all.append(Address(name: name, address: address, port: port))
        }
        taggedAddresses = all.sorted { $0.name < $1.name }
    }
}

extension JSONValue {
    /// Whether Go would decode it to the zero value of its type.
    package var isZeroValue: Bool {
        switch self {
        case .null, .flag(false), .number("0"), .text(""), .text("0s"), .list([]): true
        case .members(let members): members.allSatisfy(\.value.isZeroValue)
        default: false
        }
    }
}

extension RequestFields {
    /// Consul raises a shorter `DeregisterCriticalServiceAfter` to this, and definitions rely on that.
    private static let minDeregisterMilliseconds: UInt64 = 60_000

    /// The body of `agent/service/register`, without its sidecar.
    package func agentService() throws(ConsulFault) -> (service: CatalogService, checks: [CatalogCheck]) {
        var service = try self.service()
        guard !service.name.isEmpty else { throw ConsulFault(.badRequest, "Missing service name") }
        if value["Weights"] != nil, value["Weights"] != .null, service.weights.passing < 1 {
            throw ConsulFault(.badRequest, "Invalid Weights: Passing must be greater than 0")
        }
        guard service.weights.warning >= 0 else {
            throw ConsulFault(.badRequest, "Invalid Weights: Warning must be greater or equal than 0")
        }
        guard max(service.weights.passing, service.weights.warning) <= Int64(UInt16.max) else {
            throw ConsulFault(.badRequest, "Invalid Weights: DNS Weight must be between 0 and 65535")
        }
        try refuseEnterpriseFields()
        try service.refuseUnspecifiedAddress(with: .badRequest)
        service.completeAddresses()
        // Clients in several languages send an empty `Check` for a service that has none.
        let values: [JSONValue] = all("Check").filter { !$0.isZeroValue } + all("Checks")
        var checks: [CatalogCheck] = []
        for (number, value) in values.enumerated() {
            var check = try RequestFields(value).agentCheck()
            if check.id.isEmpty {
                check.id = "service:\(service.id)" + (values.count > 1 ? ":\(number + 1)" : "")
            }
            if check.name.isEmpty { check.name = "Service '\(service.name)' check" }
            check.serviceID = service.id
            checks.append(check)
        }
        return (service, checks)
    }

    /// The body of `agent/check/register`.
    package func separateCheck() throws(ConsulFault) -> CatalogCheck {
        try refuseEnterpriseFields()
        var check = try agentCheck(isAlone: true)
        if check.id.isEmpty { check.id = check.name }
        check.serviceID = try text("ServiceID") ?? ""
        // Where it is alone its times are told.
        if check.interval.isEmpty { check.interval = "0s" }
        if check.timeout.isEmpty { check.timeout = "0s" }
        return check
    }

    /// - Parameter isAlone: not a part of a service, which may give it its name.
    fileprivate func agentCheck(isAlone: Bool = false) throws(ConsulFault) -> CatalogCheck {
        guard value["Script"]?.isZeroValue != false else {
            throw ConsulFault(.badRequest, "Invalid check: Script is not supported; use Args")
        }
        var check = try self.check()
        if let id = try text("ID"), !id.isEmpty { check.id = id }
        if try text("CheckID") ?? "" == "", try text("ID") ?? "" == "" {
            check.id = isAlone ? check.name : ""
        }
        guard !isAlone || !check.name.isEmpty else { throw ConsulFault(.badRequest, "Missing check name") }
        let status = try text("Status") ?? ""
        guard ["", CatalogCheck.passing, CatalogCheck.warning, CatalogCheck.critical].contains(status) else {
            throw ConsulFault(.badRequest, "Bad check status")
        }
        let (ttl, interval) = (try milliseconds("TTL"), try milliseconds("Interval"))
        let deregisterAfter: UInt64 = try milliseconds("DeregisterCriticalServiceAfter")
        check.endsServiceAfter =
            deregisterAfter == 0 ? 0 : max(deregisterAfter, Self.minDeregisterMilliseconds)
        check.interval = try span("Interval")
        check.timeout = try span("Timeout")
        var kinds = ["HTTP", "TCP", "UDP", "GRPC"].filter { (try? text($0)) ?? "" != "" }
        if try !arguments().isEmpty { kinds.append("script") }
        let (aliasNode, aliasService) = (try text("AliasNode") ?? "", try text("AliasService") ?? "")
        let isAlias = !aliasNode.isEmpty || !aliasService.isEmpty
        let later = ["H2PING", "DockerContainerID", "OSService"]
        if let kind = later.first(where: { value[$0] != nil && value[$0] != .null && value[$0] != .text("") })
        {
            throw ConsulFault(.badRequest, "Invalid check: \(kind) checks are not supported")
        }
        if isAlias, kinds.isEmpty, ttl == 0 {
            check.type = "alias"
            check.probe = String(decoding: value.encoded(), as: UTF8.self)
            return check
        }
        guard let kind = kinds.first else {
            guard ttl > 0 else {
                throw ConsulFault(.badRequest, "Invalid check: TTL must be > 0 for TTL checks")
            }
            (check.type, check.span) = ("ttl", ttl)
            return check
        }
        guard interval > 0 else {
            throw ConsulFault(
                .badRequest, "Invalid check: Interval must be > 0 for Script, HTTP, H2PING, or TCP checks")
        }
        guard ttl == 0 else {
            throw ConsulFault(.badRequest, "Invalid check: Interval and TTL cannot both be specified")
        }
        guard try number("FailuresBeforeWarning") ?? 0 <= max(0, number("FailuresBeforeCritical") ?? 0) else {
            throw ConsulFault(
                .badRequest,
                "Invalid check: FailuresBeforeWarning can't be higher than FailuresBeforeCritical")
        }
        guard try number("OutputMaxSize") ?? 0 >= 0 else {
            throw ConsulFault(.badRequest, "Invalid check: MaxOutputMaxSize must be positive")
        }
        check.type = kind.lowercased()
        // What cannot be run is refused now.
        _ = try Probe(value)
        check.probe = String(decoding: value.encoded(), as: UTF8.self)
        return check
    }
}
