import GRPC
import GroupProtobuf
import Hosting
import Listening
import NIOCore
import NIOPosix

/// Serves `group.proto` and `program.proto`: a member for each caller of `Join`, as long as the call lasts.
package final class GroupServer: Sendable {
    package struct Options: Sendable {
        /// Of one request. Nothing that is accepted makes an event of more bytes, so that callers who take as much take every
        /// event. The default is what gRPC's libraries take unless they are told otherwise.
        package var maxMessageBytes = 4 << 20
        /// Receives the members' log: views, exclusions, state transfers and faults.
        package var notice: @Sendable (String) -> Void = { _ in }
        /// For the connections between members.
        package var encryption: HostEncryption?
        /// Each group and each program gets a state directory in it.
        package var dataDirectory: String?

        package init() {}
    }

    private let server: GRPCServer
    private let table: MembershipTable

    private init(_ server: GRPCServer, _ table: MembershipTable) {
        self.server = server
        self.table = table
    }

    /// Throws what the system says of the address.
    package static func listen(at address: HostAddress, options: Options = Options()) async throws
        -> GroupServer
    {
        let found = try SocketAddress.makeAddressResolvingHost(address.host, port: address.port)
        let table = MembershipTable()
        let groups = GroupCalls(table: table, options: options)
        let programs = ProgramCalls(table: table, options: options)
        var serving = GRPCServer.Options()
        serving.grpc.maxMessageBytes = options.maxMessageBytes
        // A machine that has vanished says nothing, and its members would hold up their groups for hours.
        serving.grpc.keepaliveInterval = .seconds(10)
        let queueLimit = serving.grpc.lowWaterBytes
        do {
            let server = try await GRPCServer.bind(
                // One loop, on which all calls take turns: see `ProgramMembership`.
                to: [found], group: MultiThreadedEventLoopGroup.singleton.next(), options: serving
            ) { connection in
                GroupConnection(groups, programs, on: connection.eventLoop, queueLimit: queueLimit)
            }
            return GroupServer(server, table)
        } catch let error as ClientListener.ListenError { throw error.cause }
    }

    /// With a real port.
    package var address: HostAddress {
        let address = server.localAddresses[0]
        return HostAddress(address.ipAddress ?? "", address.port ?? 0)
    }

    /// The numbers of each group member that this server hosts.
    package func numbers() async -> [(group: String, member: String, numbers: GroupNumbers)] {
        await table.numbers()
    }

    /// Calls `GoOn` of the server at that address. Throws the system's error if the server does not answer.
    package static func tellToGoOn(_ group: String, at address: HostAddress) throws -> GRPCStatus {
        try GRPCRequest.send(
            try WireGoOnRequest.with { $0.group = group }.serializedBytes(), to: "/synod.group.v1.Group/GoOn",
            host: address.host, port: address.port, on: MultiThreadedEventLoopGroup.singleton,
            within: .seconds(40)
        ).wait()
    }

    /// Has all members leave in order, tells their callers, and ends. That takes ten seconds at most,
    /// after any state transfers have finished.
    package func stop() async {
        await table.stop()
        await server.stop(grace: .seconds(1))
    }
}

/// What one connection may call.
private final class GroupConnection: GRPCService {
    private static let package = "synod.group.v1"

    private let groups: GroupCalls
    private let programs: ProgramCalls
    private let loop: any EventLoop
    private let queueLimit: Int

    init(_ groups: GroupCalls, _ programs: ProgramCalls, on loop: any EventLoop, queueLimit: Int) {
        self.groups = groups
        self.programs = programs
        self.loop = loop
        self.queueLimit = queueLimit
    }

    func open(_ call: any GRPCCall, path: String, metadata: GRPCMetadata) -> (any GRPCReceiver)? {
        switch path {
        case "/\(Self.package).Group/Join": answered(call, by: groups.join)
        case "/\(Self.package).Group/Multicast": answered(call, by: groups.multicast)
        case "/\(Self.package).Group/GiveState": answered(call, by: groups.giveState)
        case "/\(Self.package).Group/ConfirmState": answered(call, by: groups.confirmState)
        case "/\(Self.package).Group/Send": answered(call, by: groups.send)
        case "/\(Self.package).Group/Call": answered(call, by: groups.call)
        case "/\(Self.package).Group/Answer": answered(call, by: groups.answer)
        case "/\(Self.package).Group/GoOn": answered(call, by: groups.goOn)
        case "/\(Self.package).Group/Leave": answered(call, by: groups.leave)
        case "/\(Self.package).Group/Status": answered(call, by: groups.status)
        case "/\(Self.package).Program/Join": answered(call, by: programs.join)
        case "/\(Self.package).Program/Send": answered(call, by: programs.send)
        case "/\(Self.package).Program/GiveState": answered(call, by: programs.giveState)
        case "/\(Self.package).Program/TakeSnapshot": answered(call, by: programs.takeSnapshot)
        case "/\(Self.package).Program/GoBack": answered(call, by: programs.goBack)
        case "/\(Self.package).Program/StreamSnapshot": answered(call, by: programs.streamSnapshot)
        case "/\(Self.package).Program/Leave": answered(call, by: programs.leave)
        default: nil
        }
    }

    private func answered<Request>(
        _ call: any GRPCCall, by answer: @escaping AnsweredCall<Request>.Answer
    ) -> AnsweredCall<Request> {
        AnsweredCall(call, on: loop, queueLimit: queueLimit, answer: answer)
    }

    func hasService(_ name: String) -> Bool {
        ["Group", "Program"].contains { name == "\(Self.package).\($0)" }
    }
    func readComplete() {}
    func closed() {}
}
