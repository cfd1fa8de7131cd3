import ConsulDialect
import NIOCore

/// Serves one `AutoEncrypt.Sign`, which is all that an agent without a certificate may call.
final class EnrollmentHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let admission: RPCBackend.Admission
    /// Nil once the call has been read.
    private var reader: RPCRequestReader? = RPCRequestReader()
    private var exchange: APIExchange?

    init(_ admission: RPCBackend.Admission) { self.admission = admission }

    func handlerRemoved(context: ChannelHandlerContext) { exchange.take()?.cancel() }
    func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        reader?.append(unwrapInboundIn(data))
        let call: RPCRequestReader.Call?
        do { call = try reader?.next() } catch { return context.close(promise: nil) }
        guard let (header, arguments) = call else { return }
        reader = nil
        let channel: any Channel = context.channel
        do throws(RPCFailure) {
            guard header.method == "AutoEncrypt.Sign" else {
                throw RPCFailure("\(header.method) needs a client certificate")
            }
            exchange = try admission.get().exchange(
                for: header.method, arguments, from: channel,
                completion: {
                    channel.close(after: header.response($0))
                })
            exchange?.start()
        } catch { channel.close(after: header.response(.failure(error))) }
    }
}
