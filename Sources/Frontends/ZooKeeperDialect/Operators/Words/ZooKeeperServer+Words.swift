import NIOCore

// How an operator who asks by a word is answered, whose connection ends with that.
extension ZooKeeperServer {
    /// - Parameter rest: what came behind the word.
    func answer(
        _ word: FourLetterWord, _ rest: ByteBuffer, on channel: any Channel, _ connection: ClientConnection
    ) {
        connection.phase = .reporting
        connection.noteArrival(bytes: 0)
        // Who says no more, as `echo mntr | nc` does, still reads.
        try? channel.syncOptions?.setOption(.allowRemoteHalfClosure, value: true)
        let eventLoop = channel.eventLoop
        let isWelcome = settings.answeredWords.contains { $0 == "*" || $0 == word.rawValue }
        let text =
            isWelcome
            ? prepare(word, rest, on: eventLoop)
            : eventLoop.makeSucceededFuture(WordAnswer.refusal(of: word))
        text.assumeIsolated().whenComplete { text in
            // Nothing can be said of a store that cannot be read.
            let bytes = ByteBuffer(string: (try? text.get()) ?? "")
            channel.writeAndFlush(bytes).assumeIsolated().whenComplete { _ in connection.end() }
        }
    }

    private func prepare(
        _ word: FourLetterWord, _ rest: ByteBuffer, on eventLoop: any EventLoop
    ) -> EventLoopFuture<String> {
        switch word {
        case .srst where isServing:
            return onEndpoints({ $0.resetTraffic() }, on: eventLoop).flatMap {
                self.text(of: word, on: eventLoop)
            }
        case .crst where isServing:
            return onEndpoints({ $0.resetConnections() }, on: eventLoop).flatMap {
                self.text(of: word, on: eventLoop)
            }
        case .stmk:
            // The mask stands behind the word, in eight bytes.
            guard let mask: Int64 = rest.getInteger(at: rest.readerIndex) else {
                return eventLoop.makeSucceededFuture("")
            }
            operators.traceMask = mask
        default: break
        }
        return text(of: word, on: eventLoop)
    }

    private func text(of word: FourLetterWord, on eventLoop: any EventLoop) -> EventLoopFuture<String> {
        report(WordAnswer.scope(of: word), on: eventLoop).map { [self] report in
            WordAnswer(report: report, settings: settings, desk: operators, wallTime: wallTime()).text(
                of: word)
        }
    }
}
