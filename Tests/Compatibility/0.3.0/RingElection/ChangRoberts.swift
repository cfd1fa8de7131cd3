import Automata

/// An election in a one-way ring (Chang and Roberts, CACM 22(5), 1979). A candidate sends its name around. A
/// higher candidate swallows it, everybody else passes it on, and the candidate whose name comes back is the
/// leader.
struct ChangRoberts: Participant, Hashable {
    enum Message: Hashable, Sendable {
        case candidate(ProcessID)
        case elected(ProcessID)
    }
    enum Request: Hashable, Sendable { case stand }
    enum Role: Hashable, Sendable { case asleep, candidate, voter }

    typealias Timer = Never
    typealias Report = Never
    typealias Input = ParticipantInput<Message, Timer, Request>
    typealias Output = ParticipantOutput<Message, Timer, Report, Never>

    static let protocolVersion: UInt64 = 1

    let process: ProcessID
    private let next: ProcessID
    private(set) var role = Role.asleep
    private(set) var leader: ProcessID?

    init(_ place: Place) {
        process = place.process
        next = place.contacts.first { $0 > place.process } ?? place.contacts.first ?? place.process
    }

    mutating func step(_ input: Input, at now: Instant, into outputs: inout [Output]) {
        switch input {
        case .start, .timerFired: break
        case .requested(.stand):
            // A process that has passed a name on has voted for it, and may not stand against it.
            guard role == .asleep else { return }
            role = .candidate
            outputs.append(.send(.candidate(process), to: next))
        case .received(.candidate(let name), _):
            if name == process {
                leader = process
                outputs.append(.send(.elected(process), to: next))
            } else if role != .candidate || name > process {
                role = .voter
                outputs.append(.send(.candidate(name), to: next))
            }
        case .received(.elected(let name), _):
            guard name != process else { return }
            leader = name
            outputs.append(.send(.elected(name), to: next))
        }
    }
}

extension ChangRoberts: CustomStringConvertible {
    var description: String { leader.map { $0 == process ? "leads" : "follows \($0)" } ?? "\(role)" }
}

extension ChangRoberts.Message: WireForm {
    func append(to form: inout ByteForm) {
        switch self {
        case .candidate(let name):
            form.append(1 as UInt8)
            form.append(name.rawValue)
        case .elected(let name):
            form.append(2 as UInt8)
            form.append(name.rawValue)
        }
    }

    init(from reader: inout ByteFormReader) throws {
        switch try reader.byte() {
        case 1: self = .candidate(ProcessID(try reader.word()))
        case 2: self = .elected(ProcessID(try reader.word()))
        default: throw ByteFormError.malformed
        }
    }
}
