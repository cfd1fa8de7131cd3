/// Shares an etcd lease among events, with the defaults of the API server's lease manager.
final class EventLease {
    private static let reuseSeconds = 60
    private static let eventTTLSeconds = 3_600
    private static let maxObjects = 1_000

    private let connection: GRPCConnection
    private var id = 0
    private var remainingObjects = 0
    private var reusableUntil: Nanoseconds = 0
    private var isGranting = false

    init(connection: GRPCConnection) { self.connection = connection }

    /// The lease for one more event, or nil while a new lease is being granted.
    func attach(now: Nanoseconds) -> Int? {
        if remainingObjects > 0, now < reusableUntil {
            remainingObjects -= 1
            return id
        }
        guard !isGranting else { return nil }
        isGranting = true
        connection.call(EtcdAPI.leaseGrant) {
            $0.integer(1, Self.eventTTLSeconds + Self.reuseSeconds)
        } onMessage: { [self] response in
            id = try ProtobufReader.field(2, of: response).value
            guard id != 0 else { throw Failure("LeaseGrant returned no lease") }
            remainingObjects = Self.maxObjects
            reusableUntil = .now + .milliseconds(Self.reuseSeconds * 1_000)
            isGranting = false
        }
        return nil
    }
}
