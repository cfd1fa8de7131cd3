import Automata

/// A session under the rules of Apache's Java client. It pings after a third of the timeout, gives a connection up after two
/// thirds of silence, and resumes on any server with its last zxid and its watches.
@Simulated final class ZooKeeperSession {
    enum Operation: Int32 {
        case create = 1
        case delete, exists, getData, setData, getACL, setACL, getChildren, sync
        case ping = 11
        case getChildren2, check, multi, create2, reconfig, checkWatches, removeWatches, createContainer
        case createTTL = 21
        case multiRead
        case setWatches = 101
        case getEphemerals = 103
        case getAllChildrenNumber
        case addWatch = 106
        case whoAmI
        case close = -11
    }

    private static let (eventID, pingID, setWatchesID): (Int32, Int32, Int32) = (-1, -2, -8)

    private(set) var id: UInt64 = 0
    /// The znode with a watch, until that fires or the session expires.
    var watched: String?
    /// Whether that is a child watch rather than a data watch.
    var watchesChildren: Bool = false

    private let client: ClientProcess
    private let onlyServer: Machine?
    private var timeoutMilliseconds: UInt64
    private var password: [UInt8] = Array(repeating: 0, count: 16)
    private var connection: Connection?
    private var lastZxid: UInt64 = 0
    private var lastRequest: Int32 = 0
    private var lastSent: Instant = .zero
    /// When the silence of its server would have made the client give up. The session must not expire before that.
    private var trustedUntil: Instant = .zero

    init(_ client: ClientProcess, timeoutMilliseconds: UInt64? = nil, server: Machine? = nil) {
        (self.client, onlyServer) = (client, server)
        self.timeoutMilliseconds = timeoutMilliseconds ?? World.random.element([4000, 6000, 12_000])
    }

    /// - Parameter errors: The error codes that are results rather than failures.
    @discardableResult
    func call(_ operation: Operation, _ request: JuteRecord, accepting errors: [Int32] = []) async throws
        -> (error: Int32, body: JuteRecord)
    {
        if !isConnected { try await connect() }
        lastRequest += 1
        send(lastRequest, operation, request)
        guard let (error, body) = try await receive(until: World.now + .seconds(30), { false }) else {
            connection = nil
            throw RequestFailure("\(operation) has timed out")
        }
        guard error == 0 || errors.contains(error) else {
            throw RequestFailure("\(operation) has failed with \(error)")
        }
        return (error, body)
    }

    /// Keeps the session alive, and throws as soon as the connection is lost.
    func idle(for span: TimeSpan, unless isDone: @Simulated () -> Bool = { false }) async throws {
        if !isConnected { try await connect() }
        if try await receive(until: World.now + span, isDone) != nil {
            World.fail("\(client.name) has got a response twice")
        }
    }

    func disconnect() { connection = nil }

    /// After a restore, the session may be over at once.
    func acceptExpiry() { (connection, trustedUntil) = (nil, .zero) }

    /// A real client also notices the silence of its server between two calls.
    private var isConnected: Bool { connection != nil && World.now < trustedUntil }

    private func connect() async throws {
        connection = nil
        let server: Machine = onlyServer ?? client.anyServer()
        let open = try await Connection(client, to: server, port: API.zookeeper.port)
        let request = JuteRecord().int(0).long(lastZxid).int(Int32(timeoutMilliseconds)).long(id)
        open.send(Array(JuteRecord().buffer(request.buffer(password).flag(false).bytes).bytes))
        var response: JuteRecord = try await Self.record(from: open)
        response.take(4)
        let granted: Int32 = response.readInt()
        guard granted > 0 else {
            if World.now < trustedUntil { World.fail("the session of \(client.name) has expired early") }
            (id, lastZxid, watched) = (0, 0, nil)
            throw RequestFailure("the session has expired")
        }
        (timeoutMilliseconds, id, password) = (
            UInt64(granted), response.readLong(), Array(response.readBuffer())
        )
        World.trace(
            "\(client.name) has session 0x\(String(id, radix: 16)) at \(server.name) with a timeout of \(granted) ms"
        )
        (connection, lastSent) = (open, World.now)
        onHeard()
        guard let watched else { return }
        let since = JuteRecord().long(lastZxid)
        send(
            Self.setWatchesID, .setWatches,
            watchesChildren
                ? since.int(0).int(0).int(1).text(watched) : since.int(1).text(watched).int(0).int(0))
    }

    private func send(_ number: Int32, _ operation: Operation, _ body: JuteRecord) {
        let request = JuteRecord().int(number).int(operation.rawValue).raw(body.bytes)
        connection?.send(Array(JuteRecord().buffer(request.bytes).bytes))
        lastSent = World.now
    }

    private func onHeard() {
        trustedUntil = (connection?.lastArrival ?? World.now) + .milliseconds(timeoutMilliseconds * 2 / 3)
        connection?.deadline = trustedUntil
    }

    /// Returns the response to the last request, or nil at `end` or when `isDone`.
    private func receive(until end: Instant, _ isDone: @Simulated () -> Bool) async throws -> (
        Int32, JuteRecord
    )? {
        while World.now < end, !isDone(), let open: Connection = connection {
            let pingAt: Instant = lastSent + .milliseconds(timeoutMilliseconds / 3)
            guard await open.hasInput(before: min(end, pingAt, trustedUntil)) || trustedUntil <= World.now
            else {
                if pingAt <= World.now { send(Self.pingID, .ping, JuteRecord()) }
                continue
            }
            connection = nil
            var response: JuteRecord = try await Self.record(from: open)
            connection = open
            let (number, zxid, error): (Int32, UInt64, Int32) = (
                response.readInt(), response.readLong(), response.readInt()
            )
            onHeard()
            if number == Self.eventID {
                // The event's type and the session's state precede the path.
                response.take(8)
                let path = String(decoding: response.readBuffer(), as: UTF8.self)
                World.trace("\(client.name) gets an event for \(path)")
                if path == watched { watched = nil }
            }
            guard number > 0 else { continue }
            guard number == lastRequest else { World.fail("\(client.name) has got a response out of order") }
            if error == 0, zxid < lastZxid {
                World.fail("the zxid of \(client.name) has gone from \(lastZxid) to \(zxid)")
            }
            if Int64(bitPattern: zxid) > 0 { lastZxid = zxid }
            return (error, response)
        }
        return nil
    }

    private static func record(from connection: Connection) async throws -> JuteRecord {
        JuteRecord(try await connection.read(Int(connection.read(4).bigEndianNumber)))
    }
}
