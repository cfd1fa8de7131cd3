import ChubbyProtocol
import Coordination
import NIOCore

/// Carries out a `SessionlessRequest` with the calls that a client with a session would make, so that the
/// backend applies the same rules to both. Used on the desk's event loop only.
///
///     rate limit ─► the store, if it suffices ─► begin a session ─► Open ─► read or write ─► end it ─► respond
final class SessionlessCall {
    enum Outcome {
        case done(Result<CellAnswer, CellRefusal>)
        /// Nothing was done, and the client can repeat the request at this address.
        case redirected(master: String)
    }

    /// A cell gets its first master only when a client asks for it, and an election takes a moment too.
    private static let masterWait: TimeAmount = .seconds(2)
    private static let retryInterval: TimeAmount = .milliseconds(100)

    private let request: SessionlessRequest
    private let client: ClientLabel
    private let desk: CellDesk
    private let searchEnd: NIODeadline = .now() + masterWait
    private var principal: String = ""
    private var session: TemporarySession?
    private var caller: Caller?
    /// Nil once the outcome is known or the client has left.
    private var respond: ((Outcome) -> Void)?

    init(_ request: SessionlessRequest, from client: ClientLabel, at desk: CellDesk) {
        (self.request, self.client, self.desk) = (request, client, desk)
    }

    /// - Parameter certified: the common name in the client's certificate.
    func begin(certified: String?, respond: @escaping (Outcome) -> Void) {
        self.respond = respond
        do { principal = try principal(certified: certified) } catch { return finish(.failure(error)) }
        var target = CellRequest()
        target.path = request.path
        guard
            desk.traffic.admits(
                on: .chubby, isWrite: request.operation == .write, key: target.targetName,
                from: client.naming(principal.utf8))
        else { return finish(.failure(.rateLimited)) }
        guard request.operation != .write, !desk.isStopped, let backend = desk.backend else {
            return beginSession()
        }
        backend.readLinearizably { [self] reader in
            guard let reader, let result = try request.result(from: reader) else { return beginSession() }
            finish(result)
        }
        backend.onReadComplete()
    }

    /// The client has left. A write that has not reached the log yet may be dropped.
    func cancel() {
        guard respond.take() != nil else { return }
        desk.metrics.countCancelled(request.operation.rawValue)
        session.take()?.end()
    }

    private func principal(certified: String?) throws(CellRefusal) -> String {
        guard !desk.isProxy || request.principal == nil else {
            throw CellRefusal(.invalid, "a client of a proxy acts as the proxy's principal; omit principal")
        }
        guard desk.needsCertificates else { return request.principal ?? "" }
        guard let certified else {
            throw CellRefusal(.denied, "this call requires a client certificate with a common name")
        }
        guard (request.principal ?? certified).utf8.elementsEqual(certified.utf8) else {
            throw CellRefusal(.denied, "the client certificate is for \"\(certified)\"; omit principal")
        }
        return certified
    }

    private func beginSession() {
        guard respond != nil else { return }
        let session = TemporarySession(at: desk)
        self.session = session
        session.begin(as: principal) { [self] caller in
            self.caller = caller
            request.operation == .check ? check() : open()
        } onLost: { [self] refusal in
            self.session = nil
            guard caller == nil, refusal == .notMaster else { return finish(.failure(refusal)) }
            desk.locateMaster { [self] master in onLocated(master) }
        }
    }

    private func onLocated(_ master: String?) {
        if let master { return conclude(.redirected(master: master), as: .notMaster) }
        guard NIODeadline.now() < searchEnd else { return finish(.failure(.notMaster)) }
        desk.loop.assumeIsolated().scheduleTask(in: Self.retryInterval) { self.beginSession() }
    }

    private func check() {
        call(.checkSequencer, CellRequest()) { [self] answer in
            finish(answer.sequencer.isEmpty ? .failure(.staleSequencer) : .success(answer))
        }
    }

    private func open() {
        let writes: Bool = request.operation == .write
        var opening = CellRequest()
        (opening.path, opening.rights) = (request.path, HandleRights(reads: !writes, writes: writes))
        if writes, request.generation ?? 0 == 0 {
            (opening.creation, opening.contents) = (
                request.generation == nil ? .ifAbsent : .always, request.contents
            )
        }
        call(.open, opening) { [self] opened in
            guard opened.stat != nil else { return finish(.failure(request.missingFile)) }
            guard !opened.isCreated else {
                var answer = CellAnswer(stat: opened.stat)
                answer.isCreated = true
                return finish(.success(answer))
            }
            var next = CellRequest()
            (next.handle, next.contents, next.generation) = (
                opened.handle, request.contents, request.generation ?? 0
            )
            call(writes ? .setContents : .getContentsAndStat, next) { [self] in finish(.success($0)) }
        }
    }

    private func call(_ method: CellMethod, _ fields: CellRequest, then next: @escaping (CellAnswer) -> Void)
    {
        guard let caller else { return }
        var fields: CellRequest = fields
        (fields.caller, fields.sequencer) = (caller, request.sequencer)
        desk.submit(method, fields, from: client) { [self] reply in
            guard respond != nil, case .ready(let result) = reply else { return }
            switch result {
            case .success(let answer): next(answer)
            // The file was deleted since it was opened, and nothing was written.
            case .failure(let refusal) where refusal == .nodeDeleted: open()
            case .failure(let refusal) where refusal.kind == .expired:
                finish(.failure(CellRefusal(.unavailable, "the call's session has expired")))
            case .failure: finish(result)
            }
        }
        desk.backend?.onReadComplete()
    }

    private func finish(_ result: Result<CellAnswer, CellRefusal>) {
        conclude(.done(result), as: BackendReply.ready(result).refusal)
    }

    /// The response waits for the end of the session, so a client never sees what its own call left behind.
    private func conclude(_ outcome: Outcome, as refusal: CellRefusal?) {
        guard let respond = respond.take() else { return }
        desk.metrics.count(request.operation.rawValue, refusal: refusal)
        guard let session = session.take() else { return respond(outcome) }
        session.end { respond(outcome) }
    }
}
