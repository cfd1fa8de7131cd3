import GRPC
import Glibc
import GroupProtobuf
import Hosting
import NIOCore
import NIOPosix
import Synchronization
import TextForms

/// What requests to join a group and a program have in common.
protocol JoiningRequest {
    var address: String { get }
    var seeds: [String] { get }
    var name: String { get }
    var advertisedAddress: String { get }
    var silenceLimitMilliseconds: UInt32 { get }
    var firstSeedCreates: Bool { get }
    var expectedMembers: UInt32 { get }
}

extension WireJoinRequest: JoiningRequest {}
extension WireJoinProgramRequest: JoiningRequest {}

/// How somebody wants to be one of others, once it can be meant.
struct JoinPlan: Sendable {
    /// Of names, in bytes: all members keep them.
    private static let nameLimit = 255
    /// Less would take every hesitation for a crash; more would keep a group waiting that could go on.
    private static let silenceLimits: ClosedRange<UInt32> = 250...60_000

    /// Members have a thread of their own: a large request keeps that of the calls for long, and they would
    /// be taken for crashed.
    static let loops = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    private static let payloadLimit = HostSettings(cluster: "", listening: "0.0.0.0:0").payloadLimit

    /// The member's last notice, and the error that ended its membership.
    private final class LastNotice: Sendable {
        let text = Mutex("")
        let failure = Mutex<HostError?>(nil)
    }

    var settings: HostSettings
    private let last = LastNotice()
    private(set) var seeds: [HostAddress] = []
    var monitoring = MonitoredGroupMember.Monitoring()

    /// - Parameter group: its name, or that of the program.
    init(
        _ request: some JoiningRequest, to group: String, hasState: Bool, _ options: GroupServer.Options
    ) throws(GRPCStatus) {
        let notice = options.notice
        guard !group.isEmpty else { throw Self.refusal("the name of the group or program is empty") }
        for name in [group, request.name] where name.utf8.count > Self.nameLimit {
            throw Self.refusal("a name must not be longer than \(Self.nameLimit) bytes")
        }
        settings = HostSettings(cluster: group, listening: try Self.address(request.address, "address"))
        (settings.name, settings.encryption) = (request.name, options.encryption)
        if request.firstSeedCreates { settings.creationRule = .firstSeed }
        if request.expectedMembers > 0 { settings.expectedMembers = Int(request.expectedMembers) }
        if let directory = options.dataDirectory {
            guard hasState else {
                throw Self.refusal("this sidecar has a --data-dir, which needs a group that has a state")
            }
            settings.stateDirectory = "\(directory)/\(PercentEncoding(alphanumericsAnd: "-_").encode(group))"
        }
        settings.notice = { [last] text in
            last.text.withLock { $0 = text }
            notice("\(group): \(text)")
        }
        settings.log = { notice("\(group): \($0)") }
        settings.onFailure = { [last] error in last.failure.withLock { $0 = error } }
        if !request.advertisedAddress.isEmpty {
            settings.advertised = try Self.address(request.advertisedAddress, "advertised_address")
        }
        for seed in request.seeds { seeds.append(try Self.address(seed, "seeds")) }
        if request.silenceLimitMilliseconds > 0 {
            guard Self.silenceLimits.contains(request.silenceLimitMilliseconds) else {
                throw Self.refusal(
                    "silence_limit_milliseconds: \(request.silenceLimitMilliseconds) is outside the range "
                        + "\(Self.silenceLimits.lowerBound) to \(Self.silenceLimits.upperBound)")
            }
            monitoring.timeout = .milliseconds(UInt64(request.silenceLimitMilliseconds))
        }
    }

    /// Why the member could not rejoin, if that has ended its membership.
    var failure: GRPCStatus? { last.failure.withLock { $0 }.map { GRPCStatus(.failedPrecondition, "\($0)") } }

    static func check(_ payloadBytes: Int) throws(GRPCStatus) {
        guard payloadBytes > payloadLimit else { return }
        throw GRPCStatus(.resourceExhausted, "\(HostError.tooLarge(payloadBytes, limit: payloadLimit))")
    }

    private static func refusal(_ text: String) -> GRPCStatus { GRPCStatus(.invalidArgument, text) }

    private static func address(_ text: String, _ field: String) throws(GRPCStatus) -> HostAddress {
        guard let address = HostAddress(text) else {
            throw refusal("\(field): \"\(text)\" is not HOST:PORT")
        }
        return address
    }

    /// Throws `GRPCStatus` with what stands in the way.
    func carryOut<Made>(_ join: (JoinPlan) async throws -> Made) async throws -> Made {
        do { return try await join(self) } catch let error as HostError {
            if case .refused = error { throw GRPCStatus(.failedPrecondition, "\(error)") }
            if case .unusableFile(let reason) = error {
                throw GRPCStatus(
                    reason.hasPrefix(HostError.directoryInUse) ? .alreadyExists : .failedPrecondition, reason)
            }
            let notice = error == .notTakenIn ? last.text.withLock { $0 } : ""
            throw GRPCStatus(.unavailable, "\(error)" + (notice.isEmpty ? "" : "; \(notice)"))
        } catch let error as GroupError {
            throw Self.refusal("\(error)")
        } catch let error as IOError where error.errnoCode == EADDRINUSE {
            throw GRPCStatus(.alreadyExists, "cannot listen on \(settings.listening): address already in use")
        } catch {
            let reason = (error as? IOError).map { String(cString: strerror($0.errnoCode)) } ?? "\(error)"
            throw Self.refusal("address: cannot listen on \(settings.listening): \(reason)")
        }
    }
}
