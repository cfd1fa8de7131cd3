import NIOCore
import ProtobufWire
import Synchronization

/// A client of etcd's API, for a cluster of Synod or of etcd. Any number of tasks share one.
///
/// It connects when it is first used, and to another server whenever that one fails. It repeats reads, and writes that no server has
/// begun with, until their deadline. A write that may have arrived is never repeated: it throws
/// ``ClientError/Code/outcomeUnknown``.
public final class EtcdClient: Sendable {
    static let deletionPath: String = "/etcdserverpb.KV/DeleteRange"
    static let watchPath: String = "/etcdserverpb.Watch/Watch"

    let transport: any CallTransport
    let settings: ClientSettings
    let clock: any ClientClock
    let telemetry: Telemetry
    let prefix: KeyPrefix
    let leases: LeasePool = LeasePool()
    let monitor: KeyMonitor = KeyMonitor()
    let updates: UpdateQueue = UpdateQueue()
    /// Empty where the cluster needs none; nil until the client has logged in.
    private let token = Mutex<String?>(nil)
    private let login = Mutex<Promise<String>?>(nil)

    /// An endpoint without a port has 2379.
    public init(_ settings: ClientSettings) throws(ClientError) {
        transport = try settings.makeTransport(defaultPort: 2379)
        (self.settings, clock, telemetry) = (settings, settings.clock, Telemetry(settings))
        prefix = KeyPrefix(bytes: settings.keyPrefix.storedBytes)
    }

    public convenience init(endpoints: [String] = ["127.0.0.1:2379"]) throws(ClientError) {
        try self.init(ClientSettings(endpoints: endpoints))
    }

    deinit { close() }

    /// Ends all calls and watches with ``ClientError/Code/closed``. A client that is let go closes by itself.
    ///
    /// It sends nothing, so locks that are still held stay until their TTL is over. End their tasks first.
    public func close() { transport.close() }

    // MARK: Keys

    /// The entry of a key; nil where there is none.
    public func get(_ key: some BytesConvertible, consistency: Consistency = .linearizable) async throws
        -> Entry?
    {
        try await range(RangeRequest(keys: .one(key), consistency: consistency)).entries.first
    }

    /// All entries of a range in one answer, or the first `limit` of them. ``pages(of:size:consistency:withoutValues:)`` reads large ones.
    public func list(_ keys: Keys, limit: Int = 0, consistency: Consistency = .linearizable) async throws
        -> Page
    {
        try await range(RangeRequest(keys: keys, limit: limit, consistency: consistency))
    }

    public func count(_ keys: Keys, consistency: Consistency = .linearizable) async throws -> Int {
        try await range(RangeRequest(keys: keys, consistency: consistency, countsOnly: true)).count
    }

    /// Returns the revision of the write.
    @discardableResult
    public func put(_ key: some BytesConvertible, _ value: some BytesConvertible, lease: Lease.ID? = nil)
        async throws -> Int64
    {
        let request = EtcdRequest.put(
            prefix.stored(key.storedBytes), value.storedBytes, lease, previous: false)
        return try await call("/etcdserverpb.KV/Put", request, isRepeatable: false, as: PlainAnswer.self)
            .revision
    }

    /// Returns how many keys were deleted.
    @discardableResult
    public func delete(_ keys: Keys) async throws -> Int {
        let request = EtcdRequest.delete(prefix.stored(keys), previous: false)
        return Int(
            try await call(Self.deletionPath, request, isRepeatable: false, as: PlainAnswer.self).second)
    }

    /// Carries out the first steps if all conditions hold, or else the others, at one revision.
    ///
    /// ```swift
    /// let result = try await client.transaction(if: [.absent("owner")]) {
    ///     Put("owner", "anna")
    /// } else: {
    ///     Get("owner")
    /// }
    /// ```
    @discardableResult
    public func transaction(
        if conditions: [Condition] = [], @TransactionBuilder then steps: () throws -> [StepRequest],
        @TransactionBuilder else others: () throws -> [StepRequest] = { [] }
    ) async throws -> TransactionResult {
        let transaction = Transaction(conditions, try steps(), try others())
        return try await run(transaction, isRepeatable: !transaction.request.writes)
    }

    /// Gives up the history below a revision, for all clients.
    public func compact(below revision: Int64) async throws {
        let request = EtcdRequest.numbers(revision)
        _ = try await call("/etcdserverpb.KV/Compact", request, isRepeatable: false, as: PlainAnswer.self)
    }

    func run(_ transaction: Transaction, isRepeatable: Bool) async throws -> TransactionResult {
        let request: [UInt8] = transaction.request.message(with: prefix)
        return prefix.removed(
            from: try await call("/etcdserverpb.KV/Txn", request, isRepeatable: isRepeatable))
    }

    func range(_ request: RangeRequest) async throws -> Page {
        var page: Page = try await call(
            "/etcdserverpb.KV/Range", request.message(with: prefix), isRepeatable: true,
            needsLeader: !request.consistency.isLocal)
        // The answer's header names the store's present revision.
        if request.consistency.revision > 0 { page.revision = request.consistency.revision }
        prefix.remove(from: &page.entries)
        return page
    }

    // MARK: Attempts

    func call<Answer: EtcdAnswer>(
        _ path: String, _ request: [UInt8], isRepeatable: Bool, needsLeader: Bool = true,
        isUrgent: Bool = false,
        as type: Answer.Type = Answer.self
    ) async throws -> Answer {
        try await telemetry.measure(path) {
            let deadline = settings.deadline
            var backoff = Backoff()
            while true {
                var head = try await head(
                    path, isRepeatable: isRepeatable, needsLeader: needsLeader, until: deadline)
                head.isLimited = !head.isUrgent
                head.isUrgent = head.isUrgent || isUrgent
                telemetry.addTraceContext(to: &head)
                do throws(AttemptFailure) {
                    let answer = try await transport.attempt(head, request, until: deadline)
                    return try Self.decode(answer).get()
                } catch {
                    try recover(from: error, of: head)
                    try await backoff.pause(on: clock, notBeyond: deadline)
                    guard NIODeadline.now() < deadline else { throw ClientError(.unavailable, error.reason) }
                }
            }
        }
    }

    /// Returns if another attempt is to be made.
    func recover(from failure: AttemptFailure, of head: CallHead) throws {
        try Task.checkCancellation()
        let hasUser = settings.user != nil && head.path != Self.loginPath
        switch EtcdRetry(after: failure, isRepeatable: head.isRepeatable, hasUser: hasUser) {
        case .again: telemetry.report(.retrying(path: head.path, reason: failure.reason))
        case .logIn:
            let used = head.metadata.first { $0.name == "token" }?.value ?? ""
            token.withLock { if $0 == used { $0 = nil } }
        case .fail(let error): throw error
        }
    }

    static func decode<Answer: EtcdAnswer>(_ bytes: [UInt8]) -> Result<Answer, AttemptFailure> {
        Result { () throws(MalformedMessage) in try Answer(bytes[...]) }.mapError {
            .status(CallStatus(code: .dataLoss, message: "cannot decode the server's response: \($0)"))
        }
    }

    /// A member without a leader refuses a call that needs one at once, so that the client can go to another.
    func head(
        _ path: String, isRepeatable: Bool, needsLeader: Bool = true, until deadline: NIODeadline? = nil
    ) async throws -> CallHead {
        var head = CallHead(
            path: path, metadata: needsLeader ? Self.leaderWanted : [], isRepeatable: isRepeatable,
            isUrgent: path == Self.renewalPath || path == Self.revocationPath || path == Self.loginPath)
        guard let user = settings.user, path != Self.loginPath else { return head }
        let token =
            if let known = token.withLock({ $0 }) { known } else {
                try await logIn(as: user).value(until: deadline)
            }
        if !token.isEmpty { head.metadata.append(("token", token)) }
        return head
    }

    private static let leaderWanted = [(name: "hasleader", value: "true")]
    private static let loginPath = "/etcdserverpb.Auth/Authenticate"

    /// Calls that need a token at the same time share one login, as a password takes the server long to check.
    private func logIn(as user: ClientSettings.User) -> Promise<String> {
        // A short deadline of the first caller must not fail the others.
        let deadline: NIODeadline = max(settings.deadline, .now() + TimeAmount(bounding: settings.timeout))
        return login.withLock { running in
            if let running { return running }
            let promise: Promise<String> = Promise()
            running = promise
            clock.spawn {
                do {
                    promise.complete(
                        .success(
                            try await Deadline.$current.withValue(deadline) {
                                try await self.authenticate(user)
                            }))
                } catch {
                    promise.complete(.failure(error))
                }
            }
            return promise
        }
    }

    private func authenticate(_ user: ClientSettings.User) async throws -> String {
        defer { login.withLock { $0 = nil } }
        var new = ""
        do {
            let request = EtcdRequest.authenticate(user)
            new = try await call(Self.loginPath, request, isRepeatable: true, as: PlainAnswer.self).text
        } catch let error as ClientError where error.message.hasSuffix("authentication is not enabled") {}
        token.withLock { $0 = new }
        return new
    }
}
