import NIOHTTP1

extension HTTPHeaders {
    /// The error for a request that selects another namespace or partition than the only one.
    var enterpriseFault: ConsulFault? {
        for (name, feature) in [("X-Consul-Namespace", "Namespaces"), ("X-Consul-Partition", "Partitions")] {
            guard let value: String = first(name: name), !value.isEmpty, value != "default" else { continue }
            return ConsulFault(
                .badRequest,
                "Bad request: Invalid header: \"\(name)\" - \(feature) are a Consul Enterprise feature")
        }
        return nil
    }
}
