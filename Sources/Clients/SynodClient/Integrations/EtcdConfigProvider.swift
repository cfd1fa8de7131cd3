#if Configuration
    import Configuration
    import Synchronization

    #if ServiceLifecycle
        import ServiceLifecycle
    #endif

    /// A swift-configuration provider for the keys below a prefix: `http.port` is the key `PREFIXhttp/port`.
    ///
    /// Reads use a copy in memory, which ``reload()`` keeps current, and which stays as it is during an outage. A snapshot
    /// is the store at one revision, so the changes of one transaction appear together.
    public final class EtcdConfigProvider: ConfigProvider {
        private struct State {
            var snapshot: EtcdConfigSnapshot
            var listeners: [Int: AsyncStream<EtcdConfigSnapshot>.Continuation] = [:]
            var lastNumber: Int = 0
        }

        private let client: EtcdClient
        private let prefix: String
        private let state: Mutex<State>

        /// Reads the keys once, and throws if no server responds.
        ///
        /// - Parameters:
        ///   - client: The client through which it reads.
        ///   - prefix: What precedes each key. It usually ends with a slash.
        ///   - secrets: Which values swift-configuration hides in its logs, by their keys without the prefix.
        public init(_ client: EtcdClient, prefix: String, secrets: SecretsSpecifier<String, String> = .none)
            async throws
        {
            (self.client, self.prefix) = (client, prefix)
            var snapshot = EtcdConfigSnapshot(prefix: prefix, secrets: secrets)
            for try await page in client.pages(of: .prefix(prefix)) { snapshot.add(page.entries) }
            state = Mutex(State(snapshot: snapshot))
        }

        /// Applies each change of the keys, until the task is cancelled.
        public func reload() async throws {
            for try await entries in client.follow(.prefix(prefix)) {
                var snapshot: EtcdConfigSnapshot = current.emptied
                snapshot.add(entries)
                let listeners: [AsyncStream<EtcdConfigSnapshot>.Continuation] = state.withLock { state in
                    exchange(&state.snapshot, with: snapshot).values == snapshot.values
                        ? [] : Array(state.listeners.values)
                }
                for listener in listeners { listener.yield(snapshot) }
            }
            try Task.checkCancellation()
        }

        private var current: EtcdConfigSnapshot { state.withLock { $0.snapshot } }

        public var providerName: String { current.providerName }

        public func snapshot() -> any ConfigSnapshot { current }

        public func value(forKey key: AbsoluteConfigKey, type: ConfigType) throws -> LookupResult {
            try current.value(forKey: key, type: type)
        }

        /// Reads the key from the cluster.
        public func fetchValue(forKey key: AbsoluteConfigKey, type: ConfigType) async throws -> LookupResult {
            var snapshot: EtcdConfigSnapshot = current.emptied
            snapshot.add(try await client.list(.one(prefix + EtcdConfigSnapshot.name(of: key))).entries)
            return try snapshot.value(forKey: key, type: type)
        }

        nonisolated(nonsending) public func watchValue<Return: ~Copyable>(
            forKey key: AbsoluteConfigKey, type: ConfigType,
            updatesHandler:
                nonisolated(nonsending) (ConfigUpdatesAsyncSequence<Result<LookupResult, any Error>, Never>)
                async throws -> Return
        ) async throws -> Return {
            let (number, snapshots): (Int, AsyncStream<EtcdConfigSnapshot>) = listen()
            defer { forget(number) }
            let name: [UInt8] = EtcdConfigSnapshot.name(of: key).storedBytes
            let changes: AsyncStream<EtcdConfigSnapshot> = Self.changes(of: name, in: snapshots)
            return try await updatesHandler(
                ConfigUpdatesAsyncSequence(
                    changes.map { snapshot in Result { try snapshot.value(forKey: key, type: type) } }))
        }

        nonisolated(nonsending) public func watchSnapshot<Return: ~Copyable>(
            updatesHandler:
                nonisolated(nonsending) (ConfigUpdatesAsyncSequence<any ConfigSnapshot, Never>) async throws
                -> Return
        ) async throws -> Return {
            let (number, snapshots): (Int, AsyncStream<EtcdConfigSnapshot>) = listen()
            defer { forget(number) }
            return try await updatesHandler(
                ConfigUpdatesAsyncSequence(snapshots.map { $0 as any ConfigSnapshot }))
        }

        private static func changes(of name: [UInt8], in snapshots: AsyncStream<EtcdConfigSnapshot>)
            -> AsyncStream<EtcdConfigSnapshot>
        {
            let last: Mutex<[UInt8]??> = Mutex(.none)
            return AsyncStream {
                for await snapshot in snapshots {
                    let value: [UInt8]?? = .some(snapshot.values[name])
                    if last.withLock({ exchange(&$0, with: value) }) != value { return snapshot }
                }
                return nil
            }
        }

        private func listen() -> (Int, AsyncStream<EtcdConfigSnapshot>) {
            let (stream, listener) = AsyncStream<EtcdConfigSnapshot>.makeStream(
                bufferingPolicy: .bufferingNewest(1))
            return state.withLock { state in
                state.lastNumber += 1
                state.listeners[state.lastNumber] = listener
                listener.yield(state.snapshot)
                return (state.lastNumber, stream)
            }
        }

        private func forget(_ number: Int) {
            state.withLock { $0.listeners.removeValue(forKey: number) }?.finish()
        }
    }

    #if ServiceLifecycle
        extension EtcdConfigProvider: Service {
            /// Applies each change of the keys until a graceful shutdown.
            public func run() async throws { try await untilShutdown { try await self.reload() } }
        }
    #endif
#endif
