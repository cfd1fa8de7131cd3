import ConsulDialect
import Listening
import MessagePack
import NIOCore

/// Saves or restores one snapshot.
///
///     agent    request, the archive to restore, end of its output   ─►
///              ◄─ response, the saved archive, end of the connection      server
final class SnapshotHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    /// An agent reads a refusal only when it has sent its whole archive, which is dropped for this long.
    private static let refusalTimeout: TimeAmount = .seconds(30)

    private let admission: RPCBackend.Admission
    /// Nil once the request has been read.
    private var reader: RPCRequestReader? = RPCRequestReader()
    private var exchange: APIExchange?
    private var refusal: ByteBuffer?
    private var isInputClosed: Bool = false

    init(_ admission: RPCBackend.Admission) { self.admission = admission }

    func handlerRemoved(context: ChannelHandlerContext) { exchange.take()?.cancel() }

    /// Older agents end their output below TLS, which is reported as an error. The archive's checksum detects a
    /// truncation, and errors of other kinds close the channel by themselves.
    func errorCaught(context: ChannelHandlerContext, error: any Error) {}

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        var bytes: ByteBuffer = unwrapInboundIn(data)
        reader?.append(bytes)
        do throws(RPCFailure) {
            if let request: MessagePackValue = try reader?.nextValue() {
                bytes = ByteBuffer(bytes: reader.take()?.unread ?? [])
                try prepare(request, context.channel)
            }
        } catch {
            reader = nil
            refuse(error.description, context.channel)
        }
        exchange?.append(bytes)
        ConnectionMeter.of(context.channel)?.setHeldBytes(
            exchange?.bufferedBytes ?? reader?.unread.count ?? 0)
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        guard event as? ChannelEvent == .inputClosed, !isInputClosed else { return }
        isInputClosed = true
        ConnectionMeter.of(context.channel)?.setInput(.exempt)
        guard refusal == nil, let exchange else {
            return context.channel.close(after: refusal.map { [$0] } ?? [])
        }
        exchange.start()
    }

    private func prepare(_ request: MessagePackValue, _ channel: any Channel) throws(RPCFailure) {
        let backend: RPCBackend = try admission.get()
        guard let operation: UInt64 = request["Op"].unsigned, operation <= 1 else {
            throw RPCFailure("unrecognized snapshot op")
        }
        let isSave: Bool = operation == 0
        var call = RPCTranslation(isSave ? .GET : .PUT, "snapshot", reply: .merged)
        call.addOptions(request)
        // A snapshot has the key of the agents' CA, and a restore blocks the clients of every API.
        if !backend.authenticatesAgents { call.request.privilege = .aclWrite }
        exchange = APIExchange(call.request, from: channel, to: backend.server) {
            [self, format = call.reply] (response: APIResponse) in
            guard response.status == 200, let prefix: [ByteBuffer] = try? format.prefix(for: response) else {
                return refuse(response.errorText, channel)
            }
            channel.close(
                after: prefix + format.suffix(for: response) + [
                    ByteBuffer(bytes: isSave ? response.body : [])
                ])
        }
    }

    private func refuse(_ reason: String, _ channel: any Channel) {
        let response: ByteBuffer = MessagePackValue.record(["Error": .string(reason)]).buffer
        guard !isInputClosed else { return channel.close(after: [response]) }
        refusal = response
        channel.close(in: Self.refusalTimeout)
    }
}
