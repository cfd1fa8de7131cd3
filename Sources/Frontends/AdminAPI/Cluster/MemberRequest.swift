import Automata
import Coordination
import Endpoints
import TextForms

/// What the admin API asks of one particular member: this one, or another one over its peer port.
enum MemberRequest: Equatable, Sendable {
    case report
    case cellWaits
    case defragment
    case transferLeadership(to: UInt64)
    case setLogLevel(String)
    case tally(seconds: Int, limit: Int)
    case undo(UndoRequest)
    case cellWrites(CellWrites)
    case stopRenewing(ClientSession)
    case survivorReport
    /// Without peer URLs, the member forces a new cluster.
    case recover(joining: [String])

    var json: JSONValue {
        switch self {
        case .report: ["request": "report"]
        case .survivorReport: ["request": "survivor-report"]
        case .recover(let urls):
            ["request": urls.isEmpty ? "force" : "rejoin", "argument": urls.joined(separator: ",")]
        case .cellWaits: ["request": "cell-waits"]
        case .defragment: ["request": "defrag"]
        case .transferLeadership(let member): ["request": "transfer", "argument": String(member, radix: 16)]
        case .setLogLevel(let level): ["request": "log-level", "argument": level]
        case .tally(let seconds, let limit): ["request": "tally", "seconds": seconds, "limit": limit]
        case .undo(let request): ["request": "undo", "argument": request.json]
        case .cellWrites(let writes): ["request": "cell-writes", "argument": writes.json]
        case .stopRenewing(let session):
            ["request": "stop-renewing", "api": session.api.rawValue, "argument": session.id]
        }
    }

    init?(_ json: JSONValue) {
        let argument: String = json[field: "argument"].text ?? ""
        switch json[field: "request"].text {
        case "report": self = .report
        case "survivor-report": self = .survivorReport
        case "force": self = .recover(joining: [])
        case "rejoin":
            self = .recover(
                joining: argument.split(separator: ",", omittingEmptySubsequences: false).map(String.init))
        case "cell-waits": self = .cellWaits
        case "defrag": self = .defragment
        case "log-level": self = .setLogLevel(argument)
        case "transfer":
            guard let member = UInt64(argument, radix: 16) else { return nil }
            self = .transferLeadership(to: member)
        case "tally":
            guard let seconds: Int = json[field: "seconds"].integer, (1...300).contains(seconds),
                let limit: Int = json[field: "limit"].integer, limit > 0
            else { return nil }
            self = .tally(seconds: seconds, limit: limit)
        // Release 0.5 uses both names.
        case "undo", "exact-undo":
            guard let request = UndoRequest(json[field: "argument"]) else { return nil }
            self = .undo(request)
        case "cell-writes":
            guard let writes = CellWrites(json[field: "argument"]) else { return nil }
            self = .cellWrites(writes)
        case "stop-renewing":
            guard let api = DataAPI(rawValue: json[field: "api"].text ?? ""),
                let session = ClientSession(argument, of: api)
            else { return nil }
            self = .stopRenewing(session)
        default: return nil
        }
    }

    var timeoutSeconds: Int64 {
        switch self {
        case .report, .cellWaits, .setLogLevel, .survivorReport: 3
        case .transferLeadership, .cellWrites, .recover: 30
        case .stopRenewing: 10
        case .tally(let seconds, _): Int64(seconds) + 3
        case .defragment, .undo: 3600
        }
    }
}

extension AdminServer {
    /// Serves a request that another member has relayed. That member has authorized it.
    package func serveRelayed(_ bytes: [UInt8]) async -> [UInt8] {
        let response: JSONValue
        do {
            guard let request: MemberRequest = JSONValue(decoding: bytes).flatMap({ MemberRequest($0) })
            else {
                throw AdminFailure.invalid(
                    "release \(host.configuration.release) does not support the request")
            }
            response = try await performHere(request)
        } catch { response = AdminFailure(error).response }
        return Array(response.adminEncoded.utf8)
    }

    func perform(_ request: MemberRequest, on member: ServiceMember) async throws -> JSONValue {
        guard member.id != service.status.memberID else { return try await performHere(request) }
        let bytes: [UInt8]
        do {
            bytes = try await relay(request, to: member)
        } catch { throw AdminFailure.unavailable("cannot ask \(member.label): \(error)") }
        guard let response = JSONValue(decoding: bytes) else {
            throw AdminFailure(status: 502, "\(member.label) sent a response that is not JSON")
        }
        if let failure = AdminFailure(response: response) {
            throw AdminFailure(status: failure.status, "\(member.label): \(failure.message)")
        }
        return response
    }

    /// Gives up when the peer connections fail, because a frozen member would hold a long request until its timeout.
    private func relay(_ request: MemberRequest, to member: ServiceMember) async throws -> [UInt8] {
        let (results, continuation) = AsyncThrowingStream.makeStream(of: [UInt8].self)
        Task { [host] in
            do {
                continuation.yield(
                    try await host.relay(
                        Array(request.json.adminEncoded.utf8), to: member.id,
                        timeoutSeconds: request.timeoutSeconds))
            } catch { continuation.finish(throwing: error) }
        }
        let monitor: Task<Void, any Error> = Task { [service] in
            repeat {
                try await Task.sleep(for: .seconds(5))
            } while service.status.reachedMembers.contains(member.id)
            continuation.finish(throwing: PeerLost())
        }
        defer { monitor.cancel() }
        for try await response in results { return response }
        throw PeerLost()
    }

    private struct PeerLost: Error, CustomStringConvertible {
        var description: String { "the peer connection to it was lost" }
    }

    private func performHere(_ request: MemberRequest) async throws -> JSONValue {
        switch request {
        case .report: return MemberReport(service, host.configuration).summary.json
        case .survivorReport: return try survivorReportHere().json
        case .recover(let urls):
            _ = try survivorReportHere()
            try await host.recover(joining: urls)
            return [:]
        case .cellWaits: return try await cellWaitsHere().json
        case .tally(let seconds, let limit): return try await tallyHere(seconds: seconds, limit: limit).json
        case .undo(let request): return try await undoHere(request)
        case .cellWrites(let writes): return try await writes.perform(on: host)
        case .stopRenewing(let session): return try await stopRenewingHere(session)
        case .defragment:
            let before: Int = service.status.storeBytes
            try await call(.defragment)
            return DefragmentedStore(storeBytesBefore: before, storeBytes: service.status.storeBytes).json
        case .transferLeadership(let member):
            try await call(.moveLeader(to: ProcessID(member)))
            return [:]
        case .setLogLevel(let level):
            guard host.setLogLevel(level) else {
                throw AdminFailure.invalid("the log level must be debug, info, warn, error or fatal")
            }
            return ChangedLogLevel(level: level).json
        }
    }
}

extension ServiceMember {
    var hexadecimalID: String { String(id, radix: 16) }
    /// A member that was added and has not started has no name yet.
    var label: String { name.isEmpty ? hexadecimalID : name }
}
