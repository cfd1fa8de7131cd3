import ChubbyProtocol
import CommandSupport
import Coordination
import Endpoints
import Listening
import NIOCore
import Runtime
import ServerConfiguration

/// The families of clients that a server hears, one row each.
let allFrontends: [any Frontend.Type] = [
    EtcdFrontend.self,
    ZooKeeperFrontend.self,
    ConsulFrontend.self,
    ChubbyFrontend.self,
]

/// One family of clients at the front door of the process: what `synod serve` can be told of it, as a value.
///
///     flags ─► settings ─► fit ─► listen ─► a `FrontDoor`, which is opened, drained and closed
protocol Frontend: Sendable {

    /// Nil for an API that `--apis` does not offer.
    static var api: APIFlags? { get }

    init(_ values: FlagValues, _ context: inout FrontendContext) throws(UsageError)

    /// Whether the operator wants these clients to be heard; a standard address alone does not say so.
    var isWanted: Bool { get }

    /// Says what these clients need of the member, and notes what they are told about it.
    mutating func fit(_ options: inout ServerOptions)

    /// Recognizes the API's administrators. Nil if nothing can secure the API with these settings.
    var administrators: (any AdministratorCheck)? { get }

    /// Checks the API's credentials for the web console. Nil if the API has no passwords or tokens.
    var accounts: (any AccountProvider)? { get }

    /// Receives the web console before `listen`, for an API that serves it on its own port.
    mutating func offer(_ console: any WebApplication)

    /// Receives the rule for cluster-wide operations and the audit log, before `listen`.
    mutating func use(_ authorizer: ClusterAuthorizer)

    /// Receives the log for routine events, before `listen`. The `notice` parameters are for warnings.
    mutating func logEvents(to info: @escaping @Sendable (String) -> Void)

    /// Starts a reload of the API's configuration files, for SIGHUP. Nil if the API has none to reload.
    var reloadConfiguration: (@Sendable () -> Void)? { get }

    /// Takes over or refuses what the server which these clients had before has left, so that nobody who starts this program in
    /// its place finds an empty store. Called once the addresses are taken, which that server would hold if it still ran.
    func inherit(_ options: ServerOptions, notice: (String) -> Void) throws

    /// A line of the log, for clients that follow it. Any thread.
    func onLogged(_ record: LogRecord)

    /// Takes all its addresses or none. The member takes part in nothing before, so that an address which is taken costs the
    /// cluster nothing. `notice` hears sentences for the log.
    func listen(
        on loops: any EventLoopGroup, notice: @escaping @Sendable (String) -> Void
    ) async throws -> any FrontDoor
}

extension Frontend {
    static var api: APIFlags? { nil }
    var administrators: (any AdministratorCheck)? { nil }
    var accounts: (any AccountProvider)? { nil }
    mutating func offer(_ console: any WebApplication) {}
    mutating func use(_ authorizer: ClusterAuthorizer) {}
    mutating func logEvents(to info: @escaping @Sendable (String) -> Void) {}
    var reloadConfiguration: (@Sendable () -> Void)? { nil }
    func onLogged(_ record: LogRecord) {}
    func inherit(_ options: ServerOptions, notice: (String) -> Void) throws {}
}

/// What a frontend is told beside the flags.
struct FrontendContext {
    let personality: Personality
    /// Reads a file, or throws a sentence that says why it cannot.
    let read: (String) throws(UsageError) -> String
    /// Sentences for the log.
    var notices: [String] = []
}

/// The addresses of one family of clients. Who connects waits until the door is open.
protocol FrontDoor: Sendable {
    /// Nil where nobody is heard.
    var welcome: Welcome? { get }
    /// Whether clients are heard only once there is a leader and the cluster knows what they are told of the member.
    var waitsForCluster: Bool { get }

    /// The TCP listeners that the server has bound for these clients.
    var listeners: [ClientListener] { get }

    /// The open ports, for the table in the startup log.
    func summaries(of service: any CoordinationService) -> [ListenerSummary]

    /// Nil unless this is the listener of a running Chubby master.
    func cellWaits() async -> CellWaits?

    /// Nil unless this is the Chubby listener. See `AdminHost.restore`.
    func restore(_ writes: [CellRestoration], for client: ClientLabel) async -> [CellRefusal?]?

    /// Is called when a member with an empty data directory begins to look for its cluster, before `open`.
    func openDuringClusterSearch() async throws
    /// Hears who has connected and who will. What the family does by itself it does on `loop`.
    func open(_ service: any CoordinationService, on loop: any EventLoop) async throws
    /// A door that does not wait for the cluster serves only operators until this is called.
    func admitClients()
    /// Accepts nobody any more, and serves what has arrived; returns when the connections have ended, or after `limit`.
    func drain(limit: Duration) async
    /// Ends what is still open.
    func close() async
}

extension FrontDoor {
    func openDuringClusterSearch() async throws {}
    func admitClients() {}
    func cellWaits() async -> CellWaits? { nil }
    func restore(_ writes: [CellRestoration], for client: ClientLabel) async -> [CellRefusal?]? { nil }
}

/// What an operator reads of a door that is open.
struct Welcome: Sendable {
    /// As in "ZooKeeper's clients".
    var clients: String
    var address: String
    /// A command to try.
    var example: String?
    /// Whether the log calls them just clients, in one line with the peers. Scripts wait for that line.
    var isUnnamedInLog = false
}

/// An address on which nobody can be heard.
struct DoorError: Error, CustomStringConvertible {
    /// For whom it was meant.
    let audience: String
    let url: ServerURL
    let reason: String
    /// True if the listener is configured by URL. For a `HOST:PORT` setting, `http://` would mislead.
    var showsScheme: Bool = false

    var description: String {
        let isURL: Bool = showsScheme || url.socketPath != nil
        let address: String = isURL ? url.text : String(url.text.dropFirst("\(url.scheme)://".count))
        return "cannot listen for \(audience) on \(address): \(reason)"
    }

    /// The warning for a default address that the server can run without. `flag` includes its dashes.
    func warning(flag: String) -> String {
        "\(description); continuing without this listener. Set \(flag) to another address, or to an "
            + "empty value to disable the listener."
    }
}
