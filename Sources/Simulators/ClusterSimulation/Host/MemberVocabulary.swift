import Automata
import Coordination
import Member
import Paxos
import Replica
import Simulation

/// What simulated members send each other. Messages of the protocol travel in their wire form.
enum MemberMessage: TraceValue {
    case replica([UInt8], isBulk: Bool)
    case other(PeerMessage)
    /// A whole store, and the configuration in force at it.
    case checkpoint(number: UInt64, image: [UInt8])
    case checkpointEnded(number: UInt64, isInstalled: Bool)
    /// A member whose store is damaged asks for a checkpoint, and gets it.
    case storeRequest
    case store([UInt8])
    case transfer(TransferMessage)
    case formation([UInt8])
    case votes([UInt8])
    /// Only members of the formation with this nonce read the message, as the server's handshake ensures.
    indirect case ofFormation(UInt64, MemberMessage)

    init(_ message: PeerMessage) {
        if case .votes(let report) = message {
            var bytes: [UInt8] = []
            report.encode(into: &bytes)
            self = .votes(bytes)
            return
        }
        guard case .replica(let message) = message else {
            self = .other(message)
            return
        }
        var bytes: [UInt8] = []
        message.encode(into: &bytes)
        self = .replica(bytes, isBulk: message.isBulk)
    }

    func trace(into hash: inout StableHash) {
        switch self {
        case .replica(let bytes, _), .formation(let bytes), .store(let bytes), .votes(let bytes):
            hash.combine(bytes)
        case .transfer(let message): message.trace(into: &hash)
        case .ofFormation(_, let message): message.trace(into: &hash)
        case .checkpoint(let number, let image):
            hash.combine(number)
            hash.combine(image)
        case .other(.question(_, let number)): hash.combine(1 << 32 + number)
        case .other(.answer(_, let number)): hash.combine(2 << 32 + number)
        case .other, .checkpointEnded, .storeRequest: hash.combine(Array(traceText.utf8))
        }
    }

    var traceText: String {
        switch self {
        case .replica(let bytes, _):
            (try? bytes.withUnsafeBytes { try ReplicaMessage(decoding: $0) }).map { "\($0)" } ?? "unreadable"
        case .other(let message): "\(message)"
        case .votes(let bytes):
            (try? bytes.withUnsafeBytes { try VoteReport(decoding: $0) }).map { "\($0)" } ?? "unreadable"
        case .transfer(let message): message.traceText
        case .formation(let bytes):
            (try? bytes.withUnsafeBytes { try FormationMessage(decoding: $0) }).map { "\($0)" }
                ?? "unreadable"
        case .ofFormation(_, let message): message.traceText
        case .checkpoint(let number, let image): "checkpoint \(number) of \(image.count) bytes"
        case .storeRequest: "request for a store"
        case .store(let image): "store of \(image.count) bytes"
        case .checkpointEnded(let number, let isInstalled):
            "checkpoint \(number) \(isInstalled ? "installed" : "not installed")"
        }
    }

    var parcel: Parcel {
        switch self {
        case .replica(let bytes, let isBulk): Parcel(bytes: bytes.count, lane: isBulk ? .bulk : .urgent)
        case .other, .checkpointEnded, .storeRequest: Parcel(bytes: 32, lane: .urgent)
        case .checkpoint(_, let image), .store(let image): Parcel(bytes: image.count, lane: .transfer)
        case .transfer(let message): Parcel(bytes: message.size, lane: .transfer)
        case .formation(let bytes), .votes(let bytes): Parcel(bytes: bytes.count, lane: .urgent)
        case .ofFormation(_, let message): message.parcel
        }
    }
}

enum MemberTimer: Hashable, TraceValue {
    case replica(ReplicaTimer)
    case beat
    /// What is chosen is applied.
    case apply
    /// A batch that went to another thread is applied.
    case batchBack
    /// The attempt at a staged command has finished.
    case prepared
    /// The store thread does what it was given.
    case keeper
    /// A checkpoint that came in is to be durable.
    case checkpointWritten
    /// The member is told that its checkpoint for this process has failed.
    case checkpoint(ProcessID)
    /// A tick of the transfer to this process, and of the transfer that comes in.
    case sending(ProcessID)
    case receiving
    /// The next round of questions about the cluster's formation.
    case founding
    /// The next peer is asked for a checkpoint to replace a damaged store.
    case storeRepair

    func trace(into hash: inout StableHash) {
        switch self {
        case .replica(let timer): timer.trace(into: &hash)
        case .beat: hash.combine(4)
        case .apply: hash.combine(5)
        case .batchBack: hash.combine(6)
        case .keeper: hash.combine(7)
        case .checkpointWritten: hash.combine(8)
        case .checkpoint(let process): hash.combine(1 << 32 + process.rawValue)
        case .sending(let process): hash.combine(2 << 32 + process.rawValue)
        case .receiving: hash.combine(10)
        case .founding: hash.combine(11)
        case .storeRepair: hash.combine(12)
        case .prepared: hash.combine(13)
        }
    }

    var traceText: String { "\(self)" }
}

extension ReplicaTimer {
    /// By numbers that the hosts' own timers leave free.
    func trace(into hash: inout StableHash) {
        switch self {
        case .election: hash.combine(1)
        case .heartbeat: hash.combine(2)
        case .resend: hash.combine(3)
        case .secondQuestion: hash.combine(9)
        }
    }
}

/// What the harness asks of a member, as its clients would, and an operator.
enum MemberRequest: TraceValue {
    case client(ServiceRequest, ClientToken)
    case change(ConfigurationChange, ClientToken)
    /// Requests that reach the member in one turn, so that it proposes them as one batch.
    case together([MemberRequest])
    /// Another member's answer to `MemberNews.asksForRoster`.
    case roster(Roster)
    /// The store takes no more than so many bytes; nil: any number.
    case capacity(Int?)
    case obstruct(Obstructions)
    /// A connection with this peer has been replaced.
    case connected(ProcessID)
    /// The member hands over and ends, to be started again.
    case stop

    func trace(into hash: inout StableHash) {
        switch self {
        case .client(let request, let token):
            // The seed gives each number one request, whose text would take longer than the request.
            hash.combine(token.token)
            if case .command(let payload) = request { hash.combine(payload.bytes) }
        case .together(let requests): for request in requests { request.trace(into: &hash) }
        case .change(_, let token): hash.combine(token.token)
        default: hash.combine(Array(traceText.utf8))
        }
    }

    var traceText: String {
        switch self {
        case .together(let requests): requests.map(\.traceText).joined(separator: "; ")
        case .client(.command(let payload), let token) where payload.count > 1_000:
            "\(token.token): command of \(payload.count) bytes"
        case .client(.command(let payload), let token):
            "\(token.token): command \(payload.bytes.map { String($0, radix: 16) }.joined(separator: " "))"
        case .client(let request, let token): "\(token.token): \(request)"
        case .change(let change, let token): "\(token.token): changeMembers(\(change))"
        case .capacity(let bytes): "capacity \(bytes.map { "\($0)" } ?? "unbounded")"
        case .roster(let roster): "roster of epoch \(roster.epoch)"
        case .obstruct(let next):
            "obstruct \(next.refusedForwards) forwards, \(next.lostReadRequests) reads, "
                + "\(next.lostLeaseQuestions) lease questions"
        case .connected(let peer): "connected with \(peer)"
        case .stop: "stop"
        }
    }
}

/// What a member tells the harness.
enum MemberNews: TraceValue {
    case recovered(upTo: Slot, StoreDigest)
    /// These records were found in the log.
    case found([ReplicaRecord], storedUpTo: Slot)
    case foundStoreDamaged(String)
    /// The member cannot start until a peer has sent it a checkpoint.
    case awaitsStore
    /// The host has seen its member break a rule.
    case violated(Violation)
    case wrote(ReplicaRecord)
    /// All records of this life up to this one are durable.
    case madeDurable(upTo: RecordNumber)
    case refusedToStart(String)
    case passed(MemberPoint)
    case spotted(ProtocolPoint)
    case counted(RunCount)
    /// The member has made the formation of its cluster durable.
    case began(Formation)
    /// The member leads, and this process knows a slot to be chosen that no quorum can have chosen.
    case contradicted(by: ProcessID, at: Slot)
    /// The digest now and then, at the same slots on all members.
    case applied(first: Slot, [Entry], [AppliedBatch.Result], StoreDigest?)
    case installed(upTo: Slot, StoreDigest)
    /// Of a read also how far this member had applied, and what it saw.
    case answered(ClientToken, Result<ServiceAnswer, ServiceError>, at: Slot, seen: SeenState?)
    /// A message was let go although it rests on something that is not durable.
    case letGo(String)
    case retired
    /// The member knows no leader, and would ask one of these processes.
    case asksForRoster([ProcessID])
    /// A roster names the member as removed.
    case toldRemoved
    /// It ends because others hold something else.
    case differs
    /// It ends because a peer remembers votes that it has forgotten.
    case wentBack
    case compared(WitnessJudge.Event)
    case sampled(LineageChecker.Sample, isWrong: Bool)
    /// A comparison among these members has confirmed the member's copied store.
    case confirmedCopy(Configuration)
    /// The member answers phase 1 of the configuration with this epoch.
    case promised(epoch: UInt64, reportsLostVotes: Bool)

    var traceText: String {
        switch self {
        case .applied(let first, let entries, _, _): "applied \(first) and \(entries.count - 1) more"
        case .answered(let client, let result, let slot, let seen):
            "answered \(client.token) at \(slot): \(result)\(seen.map { ", saw revision \($0.revision)" } ?? "")"
        default: "\(self)"
        }
    }
}
