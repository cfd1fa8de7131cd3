import Automata
import ChubbyProtocol
import Testing

@testable import Coordination

/// A cell in memory with a clock of its own, and what its master has said.
final class TestCell {
    var cell: MemoryCell
    private(set) var now = Instant.zero
    private(set) var answers: [UInt64: Result<CellAnswer, CellRefusal>] = [:]
    private var clients: [Client] = []
    private var lastNumber: UInt64 = 0

    /// Renews its lease and acknowledges as time passes, unless it is silent.
    final class Client {
        fileprivate(set) var caller = Caller()
        fileprivate(set) var notices: [Notice] = []
        fileprivate(set) var leaseMillis: UInt64 = 0
        fileprivate(set) var hasEnded = false
        fileprivate var link: UInt64 = 0
        var isSilent = false
        var acknowledges = true

        var events: [String] { notices.filter { $0.invalidated == nil }.map { "\($0.kind) \($0.path)" } }
    }

    init(_ adjust: (inout MasterSettings) -> Void = { _ in }) throws {
        var settings = MasterSettings(member: 1, key: CellKey(3, 4))
        settings.rules.name = "east"
        adjust(&settings)
        cell = try MemoryCell(settings)
        take(try cell.tick(at: now))
    }

    func number() -> UInt64 {
        lastNumber += 1
        return lastNumber
    }

    private func take(_ outputs: [MasterOutput]) {
        for output in outputs {
            if case .answer(let call, let result) = output { answers[call] = result }
            guard case .update(let link, let update) = output,
                let client = clients.first(where: { $0.link == link })
            else { continue }
            if update.caller.epoch > client.caller.epoch { client.notices = [] }
            (client.caller, client.hasEnded) = (update.caller, update.hasEnded)
            client.notices += update.notices.filter { $0.number > client.notices.last?.number ?? 0 }
            if update.answers != 0 { client.leaseMillis = update.leaseMillis }
            if !update.notices.isEmpty, !client.isSilent, client.acknowledges { try? keepAlive(client) }
        }
    }

    func keepAlive(_ client: Client, _ adjust: (inout KeepAlive) -> Void = { _ in }) throws {
        var message = KeepAlive()
        (message.caller, message.number, message.keepsWhenIdle) = (client.caller, number(), true)
        message.acknowledged = client.acknowledges ? client.notices.last?.number ?? 0 : 0
        adjust(&message)
        take(try cell.step(.keptAlive(link: client.link, message), at: now))
    }

    func client(_ principal: String = "", keepsWhenIdle: Bool = true) throws -> Client {
        let client = Client()
        client.link = number()
        clients.append(client)
        try keepAlive(client) { ($0.principal, $0.keepsWhenIdle) = (principal, keepsWhenIdle) }
        return client
    }

    func pass(seconds: Int) throws {
        for _ in 0..<seconds {
            now = now + .seconds(1)
            take(try cell.tick(at: now))
            for client in clients where !client.isSilent && !client.hasEnded { try keepAlive(client) }
        }
    }

    /// No master runs meanwhile.
    func standStill(seconds: UInt64) { now = now + .seconds(seconds) }

    @discardableResult func failOver() throws -> CellMaster {
        let old = cell.failOver()
        take(try cell.tick(at: now))
        for client in clients where !client.isSilent && !client.hasEnded { try keepAlive(client) }
        return old
    }

    // MARK: Calls

    /// The answer is in `answers` once there is one.
    func begin(
        _ method: CellMethod, by client: Client, _ handle: CellAnswer? = nil,
        _ adjust: (inout CellRequest) -> Void = { _ in }
    ) throws -> UInt64 {
        var request = CellRequest()
        (request.caller, request.handle) = (client.caller, handle?.handle ?? [])
        adjust(&request)
        let call = number()
        take(try cell.step(.called(call, method, request), at: now))
        return call
    }

    func cancel(_ call: UInt64) throws { take(try cell.step(.cancelled(call: call), at: now)) }

    @discardableResult
    func call(
        _ method: CellMethod, by client: Client, _ handle: CellAnswer? = nil,
        _ adjust: (inout CellRequest) -> Void = { _ in }
    ) throws -> CellAnswer {
        let call = try begin(method, by: client, handle, adjust)
        return try #require(answers[call], "\(method) waits").get()
    }

    /// With all rights, and created if it is not there.
    @discardableResult
    func open(_ path: String, by client: Client, _ adjust: (inout CellRequest) -> Void = { _ in }) throws
        -> CellAnswer
    {
        try call(.open, by: client) {
            ($0.path, $0.creation, $0.rights) = (
                "/ls/local" + path, .ifAbsent, HandleRights(reads: true, writes: true, changesAccess: true)
            )
            adjust(&$0)
        }
    }

    @discardableResult func write(_ text: String, to handle: CellAnswer, by client: Client) throws
        -> CellStat?
    {
        try call(.setContents, by: client, handle) { $0.contents = Array(text.utf8) }.stat
    }

    func text(of handle: CellAnswer, by client: Client) throws -> String {
        String(decoding: try call(.getContentsAndStat, by: client, handle).contents, as: UTF8.self)
    }

    func stat(_ path: String) throws -> CellStat? {
        try cell.store.read { try CellReader($0).stat(of: try CellPath.split("/ls/local" + path).path) }
    }
}

/// Why a call was refused; nil where it was not.
func refusal(_ body: () throws -> Any?) rethrows -> CellRefusal.Kind? {
    do { _ = try body() } catch let refusal as CellRefusal { return refusal.kind }
    return nil
}
