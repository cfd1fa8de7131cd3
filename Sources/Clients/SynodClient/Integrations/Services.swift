#if ServiceLifecycle
    import ServiceLifecycle

    /// Runs a closure whenever this process leads an election, and stands again after each lost term.
    ///
    /// A graceful shutdown cancels the closure, and resigns when it has returned, so the next leader need not wait for the
    /// TTL. The service also ends when the closure returns, or throws an error that is not transient.
    public struct LeaderService: Service {
        private let work: @Sendable () async throws -> Void

        public init(
            _ client: EtcdClient, election: String, as value: some BytesConvertible,
            ttl: Duration = .seconds(10),
            _ body: @escaping @Sendable (FencingToken) async throws -> Void
        ) {
            let value: [UInt8] = value.storedBytes
            work = { try await client.campaign(election, as: value, ttl: ttl, body) }
        }

        public func run() async throws { try await untilShutdown(work) }
    }

    /// Keeps an instance of a service registered until a graceful shutdown.
    ///
    /// List it after the server in a `ServiceGroup`. Services stop in reverse order, so the address is withdrawn first.
    public struct RegistrationService: Service {
        private let work: @Sendable () async throws -> Void

        public init(_ client: EtcdClient, service: String, at address: String, ttl: Duration = .seconds(10)) {
            work = {
                try await client.register(service, at: address, ttl: ttl) {
                    try await Promise<Void>().value()
                }
            }
        }

        public func run() async throws { try await untilShutdown(work) }
    }

    extension RenewingCell: Service {
        /// Keeps a session until a graceful shutdown, and then closes it.
        public func run() async throws { try await untilShutdown { try await self.keepSession() } }
    }

    /// A graceful shutdown is not an error.
    func untilShutdown(_ work: @escaping @Sendable () async throws -> Void) async throws {
        do { try await cancelWhenGracefulShutdown(work) } catch is CancellationError where !Task.isCancelled {
        }
    }
#endif
