import Coordination
import NIOCore
import Synchronization

/// One administrative request or login, for the server log. It never holds a secret.
package struct AuditEvent: Sendable {
    package let api: String
    /// The operation and its object, such as `add user "bob"`.
    package var action: String
    package var caller: String
    package let address: String

    package static let anonymous: String = "an unauthenticated client"

    package init(api: String, action: String, caller: String = anonymous, address: String) {
        (self.api, self.action, self.caller, self.address) = (api, action, caller, address)
    }

    package init(api: String, action: String, by client: ClientLabel) {
        let principal: String = client.principal
        self.init(
            api: api, action: action, caller: principal.isEmpty ? Self.anonymous : principal,
            address: client.address)
    }

    /// Quotes and shortens text that a client chose, so that it can neither forge a line nor flood the log.
    package static func quoted(_ text: some StringProtocol) -> String { quoted(bytes: text.utf8) }

    package static func quoted(bytes: some Collection<UInt8>) -> String {
        let limit = 200
        let shown = String(decoding: bytes.prefix(limit), as: UTF8.self).unicodeScalars.map { scalar in
            switch scalar.properties.generalCategory {
            case .control, .format, .lineSeparator, .paragraphSeparator: scalar.escaped(asASCII: true)
            default: scalar == "\"" || scalar == "\\" ? "\\\(scalar)" : String(scalar)
            }
        }
        return "\"\(shown.joined())\(bytes.count > limit ? "…" : "")\""
    }
}

/// Passes audit events to the server log. Called on any thread.
///
/// Any client can cause a failure, so failures are rate-limited. The next one that is logged says how many
/// were left out. An administrator's successful operations are always logged.
package final class AuditLog: Sendable {
    package struct Entry: Sendable {
        package let event: AuditEvent
        /// The reason why the request was refused or failed; nil if it succeeded.
        package let failure: String?
        /// The number of rate-limited entries that were left out before this one.
        package let omitted: Int
    }

    /// Admits a fixed number of entries in each second.
    private struct EntryLimit {
        private let entriesPerSecond: Int
        private var periodEnd: NIODeadline = .distantPast
        private var admitted: Int = 0
        private var omitted: Int = 0

        init(_ entriesPerSecond: Int = AuditLog.entriesPerSecond) { self.entriesPerSecond = entriesPerSecond }

        /// Returns the number left out since the last admitted entry, or nil to leave this one out.
        mutating func admit(at now: NIODeadline) -> Int? {
            if now >= periodEnd { (periodEnd, admitted) = (now + .seconds(1), 0) }
            guard admitted < entriesPerSecond else {
                omitted += 1
                return nil
            }
            admitted += 1
            return exchange(&omitted, with: 0)
        }
    }

    static let entriesPerSecond: Int = 50

    private let write: @Sendable (Entry) -> Void
    private let failures: Mutex<EntryLimit> = Mutex(EntryLimit())
    private let failedLogins: Mutex<EntryLimit> = Mutex(EntryLimit())
    private let clientChanges: Mutex<EntryLimit> = Mutex(EntryLimit())
    private let writeDenial: (@Sendable (Entry) -> Void)?
    private let denials: Mutex<EntryLimit> = Mutex(EntryLimit(1000))

    package init(write: @escaping @Sendable (Entry) -> Void = { _ in }) {
        (self.write, writeDenial) = (write, nil)
    }

    /// - Parameter writeDenial: receives the ordinary requests that were denied, which are too many for the server log.
    package init(write: @escaping @Sendable (Entry) -> Void, writeDenial: (@Sendable (Entry) -> Void)?) {
        (self.write, self.writeDenial) = (write, writeDenial)
    }

    /// Records a read or a write that its API's access control has refused.
    package func denied(_ event: @autoclosure () -> AuditEvent, because reason: String) {
        guard let writeDenial, let omitted = denials.withLock({ $0.admit(at: .now()) }) else { return }
        writeDenial(Entry(event: event(), failure: reason, omitted: omitted))
    }

    /// Records an operation that succeeded.
    package func succeeded(_ event: AuditEvent) { write(Entry(event: event, failure: nil, omitted: 0)) }

    /// Records a change that ordinary clients may make at any rate, such as setting the ACL of their node.
    package func clientChanged(_ event: AuditEvent, at now: NIODeadline = .now()) {
        guard let omitted = clientChanges.withLock({ $0.admit(at: now) }) else { return }
        write(Entry(event: event, failure: nil, omitted: omitted))
    }

    /// Records a failed login. These have a rate limit of their own, so that a misconfigured client does not
    /// hide refused operations.
    package func loginFailed(_ event: AuditEvent, because reason: String, at now: NIODeadline = .now()) {
        guard let omitted = failedLogins.withLock({ $0.admit(at: now) }) else { return }
        write(Entry(event: event, failure: reason, omitted: omitted))
    }

    /// Records an operation that was refused or failed.
    package func failed(_ event: AuditEvent, because reason: String, at now: NIODeadline = .now()) {
        guard let omitted = failures.withLock({ $0.admit(at: now) }) else { return }
        write(Entry(event: event, failure: reason, omitted: omitted))
    }
}
