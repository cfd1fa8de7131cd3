import ConsulDialect
import ProtobufWire

/// An agent's request for the changes to the instances of one service.
struct SubscribeRequest {
    private var (service, token, datacenter): (String, String, String) = ("", "", "")
    /// Whether the agent still has the instances from an earlier subscription.
    private(set) var isResuming: Bool = false

    init(decoding bytes: [UInt8]) throws {
        var (isServiceHealth, peer): (Bool, String) = (false, "")
        var reader = ProtobufReader(bytes[...])
        while let field: ProtobufReader.Field = try reader.next() {
            switch field.number {
            case 1: isServiceHealth = field.unsigned == 1
            case 2: service = field.text
            case 3: token = field.text
            case 4: isResuming = field.isSet
            case 5: datacenter = field.text
            case 8: peer = field.text
            case 10:
                var subject = ProtobufReader(field.contents)
                while let part: ProtobufReader.Field = try subject.next() {
                    if part.number == 1 { service = part.text }
                    if part.number == 4 { peer = part.text }
                }
            default: break
            }
        }
        guard isServiceHealth else { throw RPCFailure.mesh }
        guard peer.isEmpty else { throw RPCFailure("Synod does not support cluster peering") }
    }

    /// As in Consul, events come from the server's own state. The wait bounds how late a change of permissions shows.
    func query(after index: UInt64) -> APIRequest {
        var request = APIRequest(.GET, "health/service/" + service)
        request.token = token
        for (name, value) in [("dc", datacenter), ("stale", ""), ("index", "\(index)"), ("wait", "1m")] {
            request.add(parameter: name, value)
        }
        return request
    }
}
