import FoundationEssentials
import GRPC
import GRPCTestSupport
import GroupProtobuf
import SwiftProtobuf

@testable import GroupService

/// Who has joined a group or a program, with a connection of its own.
final class Caller<Event: Message>: Sendable {
    let client: GRPCTestClient
    private let service: String
    private let events: GRPCTestCall
    let membership: String
    let address: String

    /// Throws `GRPCStatus` where the call ends without an event.
    init(
        _ server: GroupServer, _ service: String, _ request: some Message, joined: (Event) -> WireJoined
    ) async throws {
        self.service = "/synod.group.v1.\(service)"
        client = try await GRPCTestClient.connect(port: server.address.port)
        events = try await client.open("\(self.service)/Join")
        events.send(try request.serializedBytes(), ends: true)
        guard let first = try await events.next() else {
            let reply = try await events.reply()
            throw GRPCStatus(reply.code.flatMap(GRPCStatus.Code.init) ?? .unknown, reply.message)
        }
        let joined = joined(try Event(serializedBytes: first))
        (membership, address) = (joined.membership, joined.address)
    }

    /// What there is to be found in the next event that has it; nil when the call has ended.
    func next<Part>(_ part: (Event) -> Part?) async throws -> Part? {
        while let bytes = try await events.next() {
            if let found = part(try Event(serializedBytes: bytes)) { return found }
        }
        return nil
    }

    func call(_ method: String, _ request: some Message) async throws -> GRPCTestReply {
        try await client.unary("\(service)/\(method)", try request.serializedBytes())
    }

    func reply() async throws -> GRPCTestReply { try await events.reply() }
    func leave() { events.reset() }
}

extension GRPCTestReply {
    var status: GRPCStatus.Code? { code.flatMap(GRPCStatus.Code.init) }
}
