import Automata
import GroupCommunication
import Multicast

/// A participant that multicasts, with what the checker has to know of it.
protocol StudiedMember: Participant, Hashable where Message: CustomStringConvertible, Kept == Never {
    /// Asks for the next multicast of this process, counted from 1.
    func multicast(_ number: Int) -> Request
    /// Tells it that a process has crashed, or is taken to have; nil where that is nothing to it.
    static func missed(_ process: ProcessID) -> Request?
    /// What fires when it is to say what it says from time to time; nil where that bears on nothing.
    static var interval: Timer? { get }
    /// Whether, once somebody has crashed, it may wait for something that only time brings.
    var needsTime: Bool { get }
    /// The multicasts that the ordering layer has buffered.
    var heldBack: [MulticastID] { get }
    static func effect(of report: Report) -> MemberEffect<Message>?

    /// Whether the message only asks for another that was sent already. As long as nobody has crashed that one comes in
    /// any case, so that nothing bears on who asks for it.
    static func isRequest(_ message: Message) -> Bool
    /// What was sent comes in the end, so that nothing bears on what was acknowledged.
    static func isAcknowledgement(_ message: Message) -> Bool
    /// Whose multicast it carries.
    static func origin(of message: Message) -> ProcessID?
}

/// What comes of a step, as far as promises speak of it.
enum MemberEffect<Message: Hashable & Sendable>: Hashable, Sendable {
    case send(Message, to: ProcessID)
    case deliver(MulticastID)
    case install(View)
    /// It is no member any more; whether by its own wish.
    case stop(hasLeft: Bool)
    /// The multicast was not taken.
    case refuse
}

extension StudiedMember {
    var heldBack: [MulticastID] { [] }
    static func isRequest(_ message: Message) -> Bool { false }
    static func isAcknowledgement(_ message: Message) -> Bool { false }
    static func origin(of message: Message) -> ProcessID? { nil }
}

extension StudiedMember where Message == MulticastMessage {
    static func isRequest(_ message: Message) -> Bool { if case .missing = message { true } else { false } }
    static func origin(of message: Message) -> ProcessID? {
        if case .data(let id, _) = message { id.sender } else { nil }
    }
}

extension StudiedMember where Report == MulticastReport {
    static func effect(of report: Report) -> MemberEffect<Message>? {
        switch report {
        case .delivered(let id, _): .deliver(id)
        case .refused: .refuse
        case .ready: nil
        }
    }
}

extension StudiedMember where Self: MulticastMember {
    var needsTime: Bool { true }
    static var interval: Timer? { .interval }
    static func missed(_ process: ProcessID) -> Request? { .departed(process) }
    func multicast(_ number: Int) -> Request { .multicast(Payload([])) }
}

extension ReliableMulticast: StudiedMember {}
extension CausalMulticast: StudiedMember {}
extension FloodingMulticast: StudiedMember {
    static func isAcknowledgement(_ message: Frame) -> Bool {
        if case .acknowledged = message { true } else { false }
    }
}

extension GroupMember: StudiedMember {
    /// In a view that does not change nothing is missing that a change would not bring.
    var needsTime: Bool { isChanging }
    static var interval: Timer? { .interval }
    static func missed(_ process: ProcessID) -> Request? { .suspect(process) }
    func multicast(_ number: Int) -> Request { .multicast(Payload([])) }

    static func isRequest(_ message: GroupMessage) -> Bool {
        if case .multicast(_, .missing) = message { true } else { false }
    }

    static func effect(of report: Report) -> MemberEffect<GroupMessage>? {
        switch report {
        case .delivered(let id, _): .deliver(id)
        case .installed(let view): .install(view)
        case .stopped(let reason): .stop(hasLeft: reason == .left)
        case .refused: .refuse
        case .ready, .waits: nil
        }
    }
}

extension SkeenMulticast: StudiedMember {
    var needsTime: Bool { false }
    static var interval: Timer? { nil }
    static func missed(_ process: ProcessID) -> Request? { nil }

    /// Of groups that overlap: the first multicast goes to all, the next to the first of them, then to the second and so on.
    func multicast(_ number: Int) -> Request {
        let all = Array(groups.indices)
        return .multicast(Payload([]), to: number == 1 ? all : [all[(number - 2) % all.count]])
    }

    static func isAcknowledgement(_ message: Frame) -> Bool {
        if case .acknowledged = message { true } else { false }
    }
}
