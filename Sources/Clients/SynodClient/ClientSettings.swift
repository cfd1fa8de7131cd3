import NIOCore
import NIOPosix

#if Logging
    import Logging
#endif
#if Metrics
    import CoreMetrics
#endif
#if Tracing
    import Tracing
#endif

/// How a client reaches its servers.
public struct ClientSettings: Sendable {
    /// Who the client is, where the cluster has users.
    public struct User: Sendable {
        public var name: String
        public var password: String

        public init(_ name: String, password: String) {
            self.name = name
            self.password = password
        }
    }

    /// Each is `host:port`, `[::1]:port`, `http://…`, `https://…` or `unix:///path`, or several of these with commas between them.
    /// The client uses one at a time, and goes on to the next when that one fails.
    public var endpoints: [String]
    public var user: User?
    /// The product `SynodClientTLS` makes one. Every endpoint but those that begin with `http://` or `unix://` is then encrypted.
    public var encryption: ClientEncryption?
    /// How long a call may take with all its attempts, unless ``withDeadline(in:isolation:_:)`` says otherwise.
    public var timeout = Duration.seconds(10)
    /// How long one attempt to connect may take.
    public var connectTimeout = Duration.seconds(3)
    /// The largest answer that the client takes, in bytes.
    public var answerBytesLimit = 256 << 20
    /// How many reads and writes of an ``EtcdClient`` are in progress on one connection. Further ones wait in the client, so
    /// that a burst does not delay the renewals of its leases.
    public var maxConcurrentCalls: Int = 128
    /// The client lives on one event loop of this group.
    public var eventLoopGroup: any EventLoopGroup = MultiThreadedEventLoopGroup.singleton
    /// Precedes every key of an ``EtcdClient`` in the store, and is absent from the keys that its calls return.
    public var keyPrefix: String = ""
    #if Logging
        public var logger: Logger = Logger(label: "synod.client")
    #endif
    #if Metrics
        /// Nil for that of `MetricsSystem`.
        public var metricsFactory: (any MetricsFactory)?
    #endif
    #if Tracing
        /// Nil for that of `InstrumentationSystem`.
        public var tracer: (any Tracer)?
    #endif
    package var environment: (any ClientEnvironment)?

    public init(endpoints: [String], user: User? = nil, encryption: ClientEncryption? = nil) {
        self.endpoints = endpoints
        self.user = user
        self.encryption = encryption
    }
}

/// Encrypts a client's connections.
public struct ClientEncryption: Sendable {
    let encrypt: @Sendable (any Channel, _ host: String) throws -> Void

    /// `encrypt` adds its handler to a new channel, on the channel's event loop. The server must prove to be `host`.
    public init(_ encrypt: @escaping @Sendable (any Channel, _ host: String) throws -> Void) {
        self.encrypt = encrypt
    }
}

// The password must not reach a log through `print`, string interpolation, `debugPrint` or `dump`.
extension ClientSettings.User: CustomStringConvertible, CustomReflectable {
    /// The user's name, with a placeholder for the password.
    public var description: String { "User(name: \(name.debugDescription), password: <redacted>)" }

    /// The user's name, with a placeholder for the password.
    public var customMirror: Mirror {
        Mirror(self, children: ["name": name, "password": "<redacted>"], displayStyle: .struct)
    }
}

extension ClientSettings: CustomReflectable {
    /// The settings, with only the type of the event loop group. `dump` would otherwise read every connection
    /// of the group while other threads change them, which can crash the program or print their data.
    public var customMirror: Mirror {
        Mirror(
            self,
            children: [
                "endpoints": endpoints, "user": user as Any, "encryption": encryption as Any,
                "timeout": timeout, "keyPrefix": keyPrefix, "maxConcurrentCalls": maxConcurrentCalls,
                "connectTimeout": connectTimeout, "answerBytesLimit": answerBytesLimit,
                "eventLoopGroup": "\(type(of: eventLoopGroup))",
            ], displayStyle: .struct)
    }
}
