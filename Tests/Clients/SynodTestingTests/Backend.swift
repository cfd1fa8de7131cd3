import Foundation
import Synchronization
import SynodClient
import SynodTesting

/// Runs `body` with the settings of a new test cluster, or of the servers in `SYNOD_CLIENT_ENDPOINTS` with a new key prefix.
func withSettings(_ body: @Sendable (ClientSettings) async throws -> Void) async throws {
    let environment = ProcessInfo.processInfo.environment
    guard let endpoints = environment["SYNOD_CLIENT_ENDPOINTS"] else {
        return try await TestCluster.run { try await body($0.addHost().settings) }
    }
    var settings = ClientSettings(endpoints: [endpoints])
    settings.user = environment["SYNOD_CLIENT_USER"].map {
        .init($0, password: environment["SYNOD_CLIENT_PASSWORD"] ?? "")
    }
    settings.keyPrefix = "t\(UInt64.random(in: 0 ... .max))/"
    try await body(settings)
}

func withClient(_ body: @Sendable (EtcdClient) async throws -> Void) async throws {
    try await withSettings { try await body(try EtcdClient($0)) }
}

/// The code of the error that `body` throws.
func failure<Result>(isolation: isolated (any Actor)? = #isolation, _ body: () async throws -> Result) async
    -> ClientError.Code?
{
    do { _ = try await body() } catch { return (error as? ClientError)?.code ?? .serverFailure }
    return nil
}

func untilCancelled() async throws {
    while true { try await Task.sleep(for: .seconds(3600)) }
}

final class Shared<Value: Sendable>: Sendable {
    private let stored: Mutex<Value>

    init(_ value: Value) { stored = Mutex(value) }

    var value: Value { stored.withLock { $0 } }

    @discardableResult func update<Result: Sendable>(_ body: (inout Value) -> Result) -> Result {
        stored.withLock { body(&$0) }
    }
}

extension EtcdClient {
    /// Waits until there are this many keys below the prefix.
    func awaitKeys(_ count: Int, below prefix: String) async throws {
        for try await entries in follow(.prefix(prefix)) where entries.count == count { return }
    }
}
