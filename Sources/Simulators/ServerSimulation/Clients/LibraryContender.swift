import FileAccess
import Glibc
import SynodClient

/// A guest that takes a lock with SynodClient itself, again and again. It prints its token when a hold begins, and a dash when
/// the library has ended it.
enum LibraryContender {
    /// The first argument with which `synod-sim` becomes this program. The API and the servers' hosts follow.
    static let command: String = "contend"

    @Simulated static func start(as client: ClientProcess, _ api: API, _ lock: LockChecker) {
        let hosts: [String] = World.random.shuffled(client.servers().map(\.host))
        let guest: Guest = client.launch([RunDirectory.simulator, command, api.rawValue] + hosts)
        guest.onLine = { line in
            if let token = UInt64(line) {
                lock.onAcquired(by: client, token: token)
            } else {
                lock.onGivenUp(by: client)
            }
        }
    }

    static func main(_ arguments: [String]) -> Never {
        let settings = ClientSettings(endpoints: Array(arguments.dropFirst()))
        Task.detached {
            while true {
                try? await arguments.first == API.etcd.rawValue
                    ? contendInEtcd(settings) : contendInCell(settings)
                try await Task.sleep(for: .seconds(1))
            }
        }
        while true { poll(nil, 0, -1) }
    }

    private static func contendInEtcd(_ settings: ClientSettings) async throws {
        let client = try EtcdClient(settings)
        while true {
            try? await client.withLock("library", ttl: .seconds(5)) { try await hold(UInt64($0.revision)) }
            try await Task.sleep(for: .milliseconds(300))
        }
    }

    private static func contendInCell(_ settings: ClientSettings) async throws {
        let cell = try await Cell(settings)
        while (try? await cell.withLock("/ls/local/library", { try await hold(UInt64($0.generation)) }))
            != nil
        {}
        await cell.close()
    }

    private static func hold(_ token: UInt64) async throws {
        StandardStreams.write(Array("\(token)\n".utf8), to: STDOUT_FILENO)
        defer { StandardStreams.write(Array("-\n".utf8), to: STDOUT_FILENO) }
        try await Task.sleep(for: .seconds(Bool.random() ? 1 : 600))
    }
}
