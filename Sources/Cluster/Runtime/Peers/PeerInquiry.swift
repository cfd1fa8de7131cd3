import Automata
import Lifecycle
import Member
import NIOCore
import NIOPosix

/// A process that joins asks the others who they are, and one that does not know how its cluster was formed asks for
/// that.
enum PeerInquiry {
    /// Who the members are, as the process there knows it.
    static func roster(
        asking url: PeerURL, by encryption: PeerEncryption?, on loop: any EventLoop, within time: TimeAmount
    ) -> EventLoopFuture<Roster> {
        let greeting = PeerGreeting(
            purpose: .roster, clusterID: 0, sender: ProcessID(0), receiver: ProcessID(0))
        return ask(.dialling(url), greeting, by: encryption, on: loop, within: time, limit: Roster.bytesLimit)
        {
            kind, body in
            guard kind == .roster else { throw PeerProtocolError("an unexpected frame") }
            return try Roster(decoding: body)
        }
    }

    static func join(
        _ request: JoinRequest,
        after greeting: PeerGreeting = PeerGreeting(
            purpose: .join, clusterID: 0, sender: ProcessID(0), receiver: ProcessID(0)),
        asking url: PeerURL, by encryption: PeerEncryption?, on loop: any EventLoop, within time: TimeAmount
    ) -> EventLoopFuture<JoinAnswer> {
        let frame: [UInt8] = PeerFrame.encoded(.joinRequest) { request.encode(into: &$0) }
        return ask(
            .dialling(url), greeting, followedBy: frame, by: encryption, on: loop, within: time,
            limit: JoinRequest.bytesLimit
        ) { kind, body in
            guard kind == .joinAnswer else { throw PeerProtocolError("an unexpected frame") }
            return try JoinAnswer(decoding: body)
        }
    }

    static func status(
        _ message: StatusMessage, _ route: PeerRoute, by encryption: PeerEncryption?, on loop: any EventLoop,
        within time: TimeAmount
    ) -> EventLoopFuture<ServerStatus> {
        let greeting = PeerGreeting(
            purpose: .inquiry, clusterID: message.status.cluster.clusterID, sender: message.status.server.id,
            receiver: PeerGreeting.statusReceiver)
        return ask(
            route, greeting, followedBy: message.frame, by: encryption, on: loop, within: time,
            limit: StatusMessage.bytesLimit
        ) { kind, body in
            if kind == .status { return try StatusMessage(decoding: body).status }
            guard kind == .greetingAnswer else { throw PeerProtocolError("an unexpected frame") }
            let answer = try PeerGreetingAnswer(decoding: body)
            guard answer.formation != 0 else { throw PeerProtocolError("no formation") }
            return ServerStatus(
                clusterID: answer.clusterID, formation: answer.formation, server: answer.member,
                members: [answer.member])
        }
    }

    static func administer(
        _ route: PeerRoute, _ greeting: PeerGreeting, _ request: [UInt8], by encryption: PeerEncryption?,
        on loop: any EventLoop, within time: TimeAmount
    ) -> EventLoopFuture<[UInt8]> {
        let frame: [UInt8] = PeerFrame.encoded(.adminRequest) { $0 += request }
        return ask(
            route, greeting, followedBy: frame, by: encryption, on: loop, within: time,
            limit: AdminRelay.responseBytesLimit
        ) { kind, body in
            if kind == .adminResponse { return [UInt8](body) }
            guard kind == .greetingAnswer else { throw PeerProtocolError("an unexpected frame") }
            let answer: PeerGreetingAnswer = try PeerGreetingAnswer(decoding: body)
            guard answer.verdict == .welcome else { throw ServerError(.failed, answer.reason(for: greeting)) }
            return nil
        }
    }

    /// One greeting and its answer, on a connection of their own. `callBack` is told where the other asks for that.
    static func ask(
        _ route: PeerRoute, _ greeting: PeerGreeting, by encryption: PeerEncryption?, on loop: any EventLoop,
        within time: TimeAmount, callBack: @escaping @Sendable () -> Void
    ) -> EventLoopFuture<PeerGreetingAnswer> {
        ask(route, greeting, by: encryption, on: loop, within: time, limit: 4096) { kind, body in
            if kind == .callBack {
                callBack()
                return nil
            }
            guard kind == .greetingAnswer else { throw PeerProtocolError("an unexpected frame") }
            return try PeerGreetingAnswer(decoding: body)
        }
    }

    /// - Parameter decode: nil for a frame that is in place and no answer.
    private static func ask<Answer: Sendable>(
        _ route: PeerRoute, _ greeting: PeerGreeting, followedBy request: [UInt8] = [],
        by encryption: PeerEncryption?, on loop: any EventLoop, within time: TimeAmount, limit: Int,
        decode: @escaping @Sendable (PeerFrameKind, UnsafeRawBufferPointer) throws -> Answer?
    ) -> EventLoopFuture<Answer> {
        let answer = loop.makePromise(of: Answer.self)
        let late = loop.scheduleTask(in: time) {
            answer.fail(ServerError(.failed, "the peer did not respond in time"))
        }
        route.connect(
            ClientBootstrap(group: loop).connectTimeout(time),
            for: PeerInquiryHandler(greeting, request, answer, limit: limit, decode: decode), by: encryption
        )
        .whenComplete { result in
            switch result {
            case .success(let channel):
                channel.enableKeepAlive()
                answer.futureResult.whenComplete { _ in channel.close(promise: nil) }
            case .failure(let error): answer.fail(error)
            }
        }
        answer.futureResult.whenComplete { _ in late.cancel() }
        return answer.futureResult
    }
}

private final class PeerInquiryHandler<Answer: Sendable>: ChannelInboundHandler, @unchecked Sendable {
    typealias InboundIn = ByteBuffer

    private let greeting: PeerGreeting
    private let request: [UInt8]
    private let answer: EventLoopPromise<Answer>
    /// Of a frame, in bytes.
    private let limit: Int
    private let decode: (PeerFrameKind, UnsafeRawBufferPointer) throws -> Answer?
    private var reader = PeerFrameReader()

    init(
        _ greeting: PeerGreeting, _ request: [UInt8], _ answer: EventLoopPromise<Answer>, limit: Int,
        decode: @escaping (PeerFrameKind, UnsafeRawBufferPointer) throws -> Answer?
    ) {
        self.greeting = greeting
        self.request = request
        self.answer = answer
        self.limit = limit
        self.decode = decode
    }

    func channelActive(context: ChannelHandlerContext) {
        context.writeAndFlush(NIOAny(ByteBuffer(bytes: greeting.frames + request)), promise: nil)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        reader.receive(unwrapInboundIn(data))
        do {
            while try reader.next(
                limit: limit, { if let found = try decode($0, $1) { answer.succeed(found) } })
            {}
        } catch {
            answer.fail(error)
        }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { answer.fail(error) }

    func channelInactive(context: ChannelHandlerContext) {
        answer.fail(PeerProtocolError("the connection was closed"))
    }
}
