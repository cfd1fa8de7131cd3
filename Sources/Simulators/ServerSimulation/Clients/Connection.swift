import Automata

/// A client's TCP connection, which is closed when it is released.
@Simulated final class Connection {
    enum Ending: CaseIterable {
        case close, reset
        /// The client sends nothing more, but still reads.
        case halfClose
    }

    /// Reads fail after this.
    var deadline: Instant = World.now + .seconds(3)
    /// When bytes last arrived, which can be long before they are read.
    private(set) var lastArrival: Instant = World.now
    /// The server sent what was read last at this time or later.
    private(set) var departure: Instant = World.now

    private let client: ClientProcess
    private let server: Machine
    private let socket: Socket
    private let changed = Condition()
    private var received: [UInt8] = []
    private var unreported: UInt64 = 0
    private var isConnected: Bool = false
    private var hasEnded: Bool = false

    init(_ client: ClientProcess, to server: Machine, port: UInt64) async throws {
        (self.client, self.server, socket) = (client, server, Socket(on: client.machine))

        socket.onSegment = { [weak self] in self?.receive($0) }
        client.onCrash.append { [socket] in socket.close() }
        Network.connect(socket, to: server.properties.ip << 16 | port)
        _ = await client.wait(on: changed, until: deadline) { isConnected || hasEnded }
        guard isConnected else { throw RequestFailure("cannot connect to \(server.name)") }
    }

    deinit { Simulated.start { [socket] in socket.close() } }

    var isHalfOpen: Bool { socket.isHalfOpen }

    var isReleasedByServer: Bool { socket.isPeerReleased }

    func end(with ending: Ending) {
        switch ending {
        case .close: socket.close()
        case .reset: socket.close(resets: true)
        case .halfClose: socket.send(.end)
        }
    }

    func send(_ bytes: [UInt8]) {
        if client.latestServer !== server {
            World.trace("\(client.name) on \(client.machine.name) uses \(server.name)")
        }
        client.latestServer = server
        client.onNextRequest.take()?(server)
        socket.send(.data(bytes))
    }

    /// Whether bytes or the end of the connection arrive before `time`.
    func hasInput(before time: Instant) async -> Bool {
        await client.wait(on: changed, until: time) { !received.isEmpty || hasEnded }
    }

    func read(_ count: Int) async throws -> [UInt8] {
        try await fill { received.count >= count }
        defer { received.removeFirst(count) }
        return Array(received[..<count])
    }

    /// Without its CR LF.
    func readLine() async throws -> String {
        let newline = UInt8(ascii: "\n")
        try await fill { received.contains(newline) }
        let line: [UInt8] = try await read(received.prefix { $0 != newline }.count + 1)
        return String(decoding: line.dropLast(2), as: UTF8.self)
    }

    func readToEnd() async throws -> [UInt8] {
        try await fill { hasEnded }
        return try await read(received.count)
    }

    private func fill(until isEnough: @Simulated () -> Bool) async throws {
        _ = await client.wait(on: changed, until: deadline) { isEnough() || hasEnded }
        guard isEnough() else { throw RequestFailure(hasEnded ? "the connection has ended" : "timed out") }
    }

    private func receive(_ segment: Socket.Segment) {
        switch segment {
        case .connected: isConnected = true
        case .end, .failed: hasEnded = true
        case .consumed: break
        case .data(let bytes):
            if received.isEmpty { departure = socket.lastDeparture }
            received += bytes
            lastArrival = World.now
            unreported += UInt64(bytes.count)
            guard unreported >= Network.windowBytes / 2 else { break }
            socket.send(.consumed(unreported))
            unreported = 0
        }
        changed.signal()
    }
}

extension Sequence<UInt8> {
    var bigEndianNumber: UInt64 { reduce(0) { $0 << 8 | UInt64($1) } }
}
