import CommandSupport
import ConsulDialect

extension AgentConfiguration {
    private static let singleAddressKeys: Set<String> = ["advertise_addr", "bind_addr", "serf_lan"]
    private static let listenerKeys: Set<String> = [
        "client_addr", "addresses.dns", "addresses.http", "addresses.https",
    ]

    /// Documents that override each effective address template with its result.
    func expandedTemplates() throws(UsageError) -> [JSONValue] {
        var overrides: [JSONValue] = []
        for key: String in Self.singleAddressKeys.union(Self.listenerKeys).sorted() {
            guard let template: String = text(key), template.contains("{{") else { continue }
            let addresses: [Substring]
            do {
                addresses = try AddressTemplate(interfaces: InterfaceAddress.ofThisMachine()).expand(template)
                    .split(whereSeparator: \.isWhitespace)
            } catch { throw UsageError(message: "\(key): cannot evaluate the template: \(error.message)") }
            let distinct: [Substring] = addresses.reduce(into: []) { if !$0.contains($1) { $0.append($1) } }
            guard distinct.count == 1 || Self.listenerKeys.contains(key) else {
                throw UsageError(message: "\(key): the template gives several addresses; add limit 1 to it")
            }
            overrides.append(Self.document(setting: key, to: .text(distinct.joined(separator: " "))))
        }
        for key: String in ["retry_join", "start_join"]
        where texts(key).contains(where: { $0.contains("{{") || $0.contains("provider=") }) {
            throw UsageError(
                message:
                    "\(key): templates and cloud auto-join are not supported; list addresses or a DNS name")
        }
        return overrides
    }
}
