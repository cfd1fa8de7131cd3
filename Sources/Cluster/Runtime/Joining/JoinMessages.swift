import Automata
import Lifecycle
import Member

/// Follows a greeting with the purpose `join`, and is answered by one `JoinAnswer`.
struct JoinRequest: Hashable, Sendable {
    static let bytesLimit: Int = 32 << 10

    var report: BootstrapAgreement.Report
    /// The cluster to which the sender wants to be added. With 0, it only asks for the receiver's state.
    var clusterID: UInt64 = 0

    func encode(into bytes: inout [UInt8]) {
        bytes.appendLittleEndian(clusterID)
        bytes.append(report: report)
    }
}

extension JoinRequest {
    init(decoding bytes: UnsafeRawBufferPointer) throws {
        var reader = PeerBodyReader(bytes)
        clusterID = try reader.littleEndian()
        report = try reader.report()
        try reader.end()
    }
}

enum JoinAnswer: Hashable, Sendable {
    case empty(BootstrapAgreement.Report)
    /// The receiver has committed to these initial members, and waits for them.
    case bootstrapping(Roster)
    /// The sender may ask again, or ask the leader. `reason` is empty unless the operator should hear of the delay.
    case running(clusterID: UInt64, leaderURLs: [String], reason: String)
    /// The roster has a member with the sender's peer URLs.
    case admitted(Roster)
    case refused(String)

    func encode(into bytes: inout [UInt8]) {
        switch self {
        case .empty(let report):
            bytes.append(1)
            bytes.append(report: report)
        case .bootstrapping(let roster):
            bytes.append(2)
            roster.encode(into: &bytes)
        case .running(let clusterID, let leaderURLs, let reason):
            bytes.append(3)
            bytes.appendLittleEndian(clusterID)
            bytes.append(urls: leaderURLs)
            bytes.appendCounted(Array(reason.utf8))
        case .admitted(let roster):
            bytes.append(4)
            roster.encode(into: &bytes)
        case .refused(let reason):
            bytes.append(5)
            bytes.appendCounted(Array(reason.utf8))
        }
    }

    init(decoding bytes: UnsafeRawBufferPointer) throws {
        var reader = PeerBodyReader(bytes)
        switch try reader.byte() {
        case 1: self = .empty(try reader.report())
        case 2:
            self = .bootstrapping(try Roster(decoding: UnsafeRawBufferPointer(rebasing: bytes[1...])))
            return
        case 3:
            self = .running(
                clusterID: try reader.littleEndian(), leaderURLs: try reader.urls(), reason: try reader.line()
            )
        case 4:
            self = .admitted(try Roster(decoding: UnsafeRawBufferPointer(rebasing: bytes[1...])))
            return
        case 5: self = .refused(try reader.line())
        case let other: throw PeerProtocolError("a join response of unknown type \(other)")
        }
        try reader.end()
    }
}

extension [UInt8] {
    mutating func append(urls: [String]) {
        appendLittleEndian(UInt32(urls.count))
        for url in urls { appendCounted(Array(url.utf8)) }
    }

    private mutating func append(candidate: JoinCandidate) {
        appendCounted(Array(candidate.name.utf8))
        append(urls: candidate.peerURLs)
    }

    fileprivate mutating func append(report: BootstrapAgreement.Report) {
        append(candidate: report.candidate)
        appendLittleEndian(report.token)
        appendLittleEndian(UInt32(report.expected))
        appendLittleEndian(UInt32(report.proposal.count))
        for candidate in report.proposal { append(candidate: candidate) }
        // Release 0.5 allows no further field, so client agents travel as contacts with port 0, where nothing answers.
        append(
            urls: report.contacts
                + PeerURL.valid(in: report.clientAgents).map { $0.with(port: 0).description })
    }
}

extension PeerBodyReader {
    /// The text ends up in the server log, so it must not contain control characters.
    mutating func line() throws -> String {
        let bytes: [UInt8] = try counted()
        guard bytes.allSatisfy({ $0 >= 0x20 }) else { throw PeerProtocolError.malformed }
        return String(decoding: bytes, as: UTF8.self)
    }

    mutating func urls() throws -> [String] {
        var urls: [String] = []
        for _ in 0..<(try littleEndian(UInt32.self)) {
            guard let url = try? PeerURL(try line()) else { throw PeerProtocolError.malformed }
            urls.append(url.description)
        }
        return urls
    }

    private mutating func candidate() throws -> JoinCandidate {
        let candidate = JoinCandidate(name: try line(), peerURLs: try urls())
        guard !candidate.name.isEmpty, !candidate.peerURLs.isEmpty else { throw PeerProtocolError.malformed }
        return candidate
    }

    fileprivate mutating func report() throws -> BootstrapAgreement.Report {
        var report = BootstrapAgreement.Report(
            candidate: try candidate(), token: try littleEndian(),
            expected: Int(try littleEndian(UInt32.self)))
        for _ in 0..<(try littleEndian(UInt32.self)) { report.proposal.append(try candidate()) }
        let contacts: [PeerURL] = PeerURL.valid(in: try urls())
        report.contacts = contacts.filter { $0.port != 0 }.map(\.description)
        // All of Consul's servers have the same port.
        let port: Int = PeerURL.valid(in: report.candidate.peerURLs).first?.port ?? 0
        report.clientAgents = contacts.filter { $0.port == 0 }.map { $0.with(port: port).description }
        return report
    }
}
