import Automata
import GroupCommunication

// What hosts say to each other, on connections over which one side speaks and the other only greets back:
//
//     the one who dials    hello ──────▶  frame ─▶ frame ─▶ …
//                          ◀────── welcome
//
// Each frame has its length in front (4 bytes, the most significant first).

/// Who is where. A process that starts anew has another name.
struct HostEntry: Hashable, Sendable, WireForm {
    var process: ProcessID
    /// Its host is empty where a process speaks of itself and listens on every address: others take the one that they see.
    var address: HostAddress
    /// For people.
    var name: String
    var about = About()

    /// A process's description beside its name.
    struct About: Hashable, Sendable {
        var role = ""
        var tags: [String: String] = [:]
        var precedence: UInt64 = 0
        /// The interval at which the process needs heartbeats.
        var heartbeat = MonitoredGroupMember.Monitoring().heartbeat
    }

    /// `about` travels behind the name and this byte, which no text has: an entry without it has the form
    /// that files hold.
    private static let aboutMark: UInt8 = 0xFF

    /// Empty where it goes by its address, which processes that listen on every address of their machines may
    /// share.
    var givenName: String { HostAddress(name) == nil ? name : "" }
    /// The name or the address, whichever tells the process from all others that run.
    var label: String { givenName.isEmpty ? "\(address)" : name }
    var seat: Seat<HostAddress> { Seat(process, at: address, name: givenName) }

    init(_ process: ProcessID, at address: HostAddress, name: String) {
        self.process = process
        self.address = address
        self.name = name
    }

    func called(_ process: ProcessID) -> HostEntry {
        var entry = self
        entry.process = process
        return entry
    }

    func seen(at host: String) -> HostEntry {
        var entry = self
        if entry.address.host.isEmpty { entry.address.host = host }
        return entry
    }

    func append(to form: inout ByteForm) {
        form.append(process)
        form.append(text: address.host)
        form.append(UInt64(address.port))
        guard about != About() else { return form.append(text: name) }
        var rest = ByteForm()
        rest.append(text: about.role)
        rest.append(about.tags.sorted { $0.key < $1.key }) {
            $0.append(text: $1.key)
            $0.append(text: $1.value)
        }
        rest.append(about.precedence)
        rest.append(about.heartbeat.nanoseconds)
        form.append(Payload(Array(name.utf8) + [Self.aboutMark] + rest.bytes))
    }

    init(from reader: inout ByteFormReader) throws {
        process = try reader.process()
        let host = try reader.text64()
        guard let port = UInt16(exactly: try reader.word()) else { throw ByteFormError.malformed }
        address = HostAddress(host, Int(port))
        let bytes = try reader.payload().bytes
        let mark = bytes.firstIndex(of: Self.aboutMark)
        name = String(decoding: bytes[..<(mark ?? bytes.count)], as: UTF8.self)
        guard let mark else { return }
        let about = Payload(Array(bytes[(mark + 1)...])).read { rest in
            let (role, tags) = (try rest.text64(), try rest.list { (try $0.text64(), try $0.text64()) })
            var about = About(
                role: role, tags: Dictionary(tags) { first, _ in first }, precedence: try rest.word())
            // The entries in a participant's state file of release 0.3 end here.
            if let interval = try? rest.word() { about.heartbeat = TimeSpan(nanoseconds: interval) }
            return about
        }
        guard let about else { throw ByteFormError.malformed }
        self.about = about
    }
}

/// Messages that others wait for do not stand behind what is much.
enum HostLane: UInt8, Sendable {
    case urgent = 1
    case bulk = 2
    /// Nothing comes but the question who is there.
    case inquiry = 3
    /// Large urgent frames, such as a state, so that signs of life do not wait behind them.
    case freight = 4
}

struct HostHello: Hashable, Sendable, WireForm {
    private static let magic: UInt64 = 0x73796e_6f64_2068_32

    var cluster: String
    var protocolVersion: UInt64
    /// What all processes of the cluster are to be told alike.
    var terms: String
    var sender: HostEntry
    /// Nil where any will do.
    var receiver: ProcessID?
    var lane: HostLane

    func append(to form: inout ByteForm) {
        form.append(Self.magic)
        form.append(text: cluster)
        form.append(protocolVersion)
        sender.append(to: &form)
        form.append(receiver ?? ProcessID(0))
        form.append(lane.rawValue)
        form.append(text: terms)
    }
}

extension HostHello {
    init(from reader: inout ByteFormReader) throws {
        guard try reader.word() == Self.magic else { throw ByteFormError.malformed }
        cluster = try reader.text64()
        protocolVersion = try reader.word()
        sender = try HostEntry(from: &reader)
        let receiver = try reader.process()
        self.receiver = receiver.rawValue == 0 ? nil : receiver
        guard let lane = HostLane(rawValue: try reader.byte()) else { throw ByteFormError.malformed }
        self.lane = lane
        terms = try reader.text64()
        try reader.end()
    }
}

enum HostWelcome: Hashable, Sendable, WireForm {
    /// Who is there, and whom it knows. `isIn`: it belongs to the others, and does not look for them itself.
    case taken(HostEntry, isIn: Bool, known: [HostEntry])
    /// The same to an inquiry, from a process that `Reunion` brings among others; with the other members of
    /// its view.
    case stands(HostEntry, Standing, members: [HostEntry])
    /// The process that was called is not there any more.
    case gone
    /// The two have nothing to say to each other, for this reason.
    case refused(String)

    func append(to form: inout ByteForm) {
        switch self {
        case .taken(let own, let isIn, let known):
            form.append(1 as UInt8)
            own.append(to: &form)
            form.append(isIn ? 1 : 0 as UInt8)
            form.append(known)
        case .stands(let own, let standing, let members):
            form.append(4 as UInt8)
            own.append(to: &form)
            standing.append(to: &form)
            form.append(members)
        case .gone: form.append(2 as UInt8)
        case .refused(let reason):
            form.append(3 as UInt8)
            form.append(text: reason)
        }
    }

    init(from reader: inout ByteFormReader) throws {
        switch try reader.byte() {
        case 1:
            let (own, isIn) = (try HostEntry(from: &reader), try reader.byte())
            guard isIn <= 1 else { throw ByteFormError.malformed }
            self = .taken(own, isIn: isIn == 1, known: try reader.list())
        case 2: self = .gone
        case 3: self = .refused(try reader.text64())
        case 4:
            self = .stands(
                try HostEntry(from: &reader), try Standing(from: &reader), members: try reader.list())
        default: throw ByteFormError.malformed
        }
        try reader.end()
    }
}

/// What a frame holds, in its first byte.
enum HostFrame: UInt8 {
    /// Of the processes.
    case message = 1
    /// Where are they?
    case asks = 2
    case tells = 3
}

extension ProcessID: WireForm {
    public func append(to form: inout ByteForm) { form.append(self) }
    public init(from reader: inout ByteFormReader) throws { self = try reader.process() }
}

extension ByteForm {
    fileprivate mutating func append(text: String) { append(Payload(text)) }
}

extension ByteFormReader {
    fileprivate mutating func text64() throws(ByteFormError) -> String {
        String(decoding: try payload().bytes, as: UTF8.self)
    }
}
