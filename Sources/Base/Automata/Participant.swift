/// A process of a protocol, as any host needs to know it: it sends messages, wants to be woken, keeps what it must not
/// forget, is asked for things and reports what comes of them.
///
/// One host of each kind serves them all: sockets, simulated hardware, a checker of every order of events.
public protocol Participant<Message, Timer, Request, Report>: Automaton, Sendable
where
    Input == ParticipantInput<Message, Timer, Request>,
    Output == ParticipantOutput<Message, Timer, Report, Kept>
{
    /// What processes say to each other.
    associatedtype Message: WireForm & Hashable & Sendable
    /// A process has one timer of each name.
    associatedtype Timer: Hashable & Sendable
    associatedtype Request: Hashable & Sendable
    associatedtype Report: Hashable & Sendable
    /// What is there again after a crash. A process that keeps nothing comes back under another name:
    /// it has forgotten its promises, and must not be taken for the process that made them.
    associatedtype Kept: WireForm & Hashable & Sendable = Never

    /// Rises when processes of before and after do not understand each other.
    static var protocolVersion: UInt64 { get }
    /// Whether a message is small and does not wait behind others: signs of life, and what others wait for.
    static func isUrgent(_ message: Message) -> Bool
    /// Takes over what an earlier incarnation kept last. Comes before `start`, and not at all where nothing was kept.
    mutating func recover(_ kept: Kept)
}

extension Participant {
    public static func isUrgent(_ message: Message) -> Bool { false }
    /// Whether it has the same name for as long as its disk lasts.
    public static var keepsSomething: Bool { Kept.self != Never.self }
}

extension Participant where Kept == Never {
    public mutating func recover(_ kept: Never) {}
}

extension Never: WireForm {
    public func append(to form: inout ByteForm) {}
    public init(from reader: inout ByteFormReader) throws { throw ByteFormError.malformed }
}

/// What has happened. Names are in the past tense.
public enum ParticipantInput<Message, Timer, Request> {
    /// The first input.
    case start
    case received(Message, from: ProcessID)
    case timerFired(Timer)
    case requested(Request)
}

/// What a process wants its host to do, in order. Names are imperatives.
public enum ParticipantOutput<Message, Timer, Report, Kept> {
    case send(Message, to: ProcessID)
    /// Takes the place of what was kept before. What the process wants after this waits until it is durable.
    case keep(Kept)
    /// The host picks the delay within the range; setting a timer again replaces it.
    case setTimer(Timer, after: ClosedRange<TimeSpan>)
    case report(Report)
}

extension ParticipantInput: Equatable where Message: Equatable, Timer: Equatable, Request: Equatable {}
extension ParticipantInput: Hashable where Message: Hashable, Timer: Hashable, Request: Hashable {}
extension ParticipantInput: Sendable where Message: Sendable, Timer: Sendable, Request: Sendable {}
extension ParticipantOutput: Equatable
where Message: Equatable, Timer: Equatable, Report: Equatable, Kept: Equatable {}
extension ParticipantOutput: Hashable
where Message: Hashable, Timer: Hashable, Report: Hashable, Kept: Hashable {}
extension ParticipantOutput: Sendable
where Message: Sendable, Timer: Sendable, Report: Sendable, Kept: Sendable {}

/// Where a process stands when it starts.
public struct Place: Hashable, Sendable {
    /// Its own, and nobody's before.
    public var process: ProcessID
    /// Whom it may ask to be taken in, and empty for the first of all; the others, where all are known from the beginning.
    public var contacts: [ProcessID]

    public init(_ process: ProcessID, contacts: [ProcessID] = []) {
        self.process = process
        self.contacts = contacts
    }
}
