import Automata
import Member
import Paxos
import PeerLinks
import Simulation

// Checkpoints that travel in pieces, under the server's limits for silence and for stalls.
extension MemberHost {
    private var times: LinkTimes { transfers.settings.times }

    /// The checkpoint that has all its pieces, and is neither installed nor refused yet.
    private var installing: SimulatedKeeper.Arrival? { keeper.incoming ?? keeper.arrivals.first }

    func say(
        _ content: TransferMessage.Content, of number: UInt64, to: ProcessID, into outputs: inout [Output]
    ) {
        send(.transfer(TransferMessage(number: number, content: content)), to: to, &outputs)
    }

    /// Which piece is never sent, or never taken, of a transfer that does not get on.
    private func hangsAt(_ number: UInt64) -> Int? {
        let draw = number &* 0x9E37_79B9_7F4A_7C15 >> 32
        guard draw % 1_000 < transfers.settings.hangsPerMille else { return nil }
        return Int(draw / 1_000 % UInt64(transfers.settings.pieces))
    }

    // MARK: Sending

    mutating func beginTransfer(_ number: UInt64, to: ProcessID, into outputs: inout [Output]) {
        transfers.sending.removeAll { $0.to == to }
        transfers.sending.append(
            .init(to: to, number: number, watch: TransferWatch(times)))
        outputs.append(.dial(to, .transfer))
        outputs.append(.setTimer(.sending(to), after: times.tick...times.tick))
        say(.greeting, of: number, to: to, into: &outputs)
    }

    private mutating func sendPieces(_ index: Int, into outputs: inout [Output]) {
        if transfers.sending[index].image == nil {
            guard !keeper.isSuspended else { return failSending(index, into: &outputs) }
            transfers.sending[index].image = storeImage
        }
        let sending = transfers.sending[index]
        let count = transfers.settings.pieces
        // A transfer with an even number hangs at the sender, one with an odd number at the receiver.
        let hangsAt = sending.number % 2 == 0 ? hangsAt(sending.number) : nil
        while transfers.sending[index].sent < min(count, sending.taken + Transfers.piecesInFlight),
            transfers.sending[index].sent != hangsAt
        {
            let piece = transfers.sending[index].sent
            transfers.sending[index].sent += 1
            say(
                .piece(
                    piece, of: count, bytes: transfers.settings.pieceBytes,
                    image: piece == count - 1 ? sending.image ?? [] : []),
                of: sending.number, to: sending.to, into: &outputs)
        }
    }

    private mutating func endSending(_ index: Int, into outputs: inout [Output]) -> Transfers.Sending {
        let ended = transfers.sending.remove(at: index)
        outputs.append(.cancelTimer(.sending(ended.to)))
        return ended
    }

    private mutating func failSending(_ index: Int, into outputs: inout [Output]) {
        let ended = endSending(index, into: &outputs)
        outputs.append(.setTimer(.checkpoint(ended.to), after: times.nextTransfer...times.nextTransfer))
    }

    mutating func onSendingTick(_ to: ProcessID, into outputs: inout [Output]) {
        guard let index = transfers.sending.firstIndex(where: { $0.to == to }) else { return }
        let number = transfers.sending[index].number
        switch transfers.sending[index].watch.tick() {
        case .goOn:
            say(.alive, of: number, to: to, into: &outputs)
            outputs.append(.setTimer(.sending(to), after: times.tick...times.tick))
        case .silent, .stalled:
            outputs.append(.report(.spotted(.sendingGivenUp)))
            say(.ended, of: number, to: to, into: &outputs)
            failSending(index, into: &outputs)
        }
    }

    // MARK: Receiving

    private mutating func onGreeting(_ number: UInt64, _ from: ProcessID, into outputs: inout [Output]) {
        guard transfers.receiving == nil, installing == nil else {
            // It may be a copy.
            if transfers.receiving?.number == number || installing?.number == number { return }
            outputs.append(.report(.spotted(.transferRefused)))
            return say(.ended, of: number, to: from, into: &outputs)
        }
        transfers.receiving = .init(from: from, number: number, watch: TransferWatch(times))
        outputs.append(.setTimer(.receiving, after: times.tick...times.tick))
        say(.taken(0), of: number, to: from, into: &outputs)
    }

    private mutating func onPiece(
        _ piece: Int, of count: Int, _ image: [UInt8], _ number: UInt64, _ from: ProcessID,
        into outputs: inout [Output]
    ) {
        if let installing, installing.from == from, installing.number == number { return }
        guard let receiving = transfers.receiving, receiving.from == from, receiving.number == number else {
            // It was given up, or is a copy.
            return say(.ended, of: number, to: from, into: &outputs)
        }
        guard piece >= receiving.pieces, !receiving.hangs else { return }
        guard piece == receiving.pieces else {
            say(.ended, of: number, to: from, into: &outputs)
            return failReceiving(into: &outputs)
        }
        take(piece, of: count, image, into: &outputs)
    }

    private mutating func take(
        _ piece: Int, of count: Int, _ image: [UInt8], into outputs: inout [Output]
    ) {
        guard var receiving = transfers.receiving else { return }
        receiving.watch.heard()
        if receiving.number % 2 == 1, hangsAt(receiving.number) == piece {
            receiving.hangs = true
            transfers.receiving = receiving
            return
        }
        receiving.pieces += 1
        receiving.watch.progressed()
        transfers.receiving = receiving
        guard receiving.pieces == count else {
            return say(.taken(receiving.pieces), of: receiving.number, to: receiving.from, into: &outputs)
        }
        transfers.receiving = nil
        onCheckpoint(receiving.number, image, from: receiving.from, &outputs)
    }

    /// The replica may ask for another checkpoint then.
    private mutating func failReceiving(into outputs: inout [Output]) {
        guard let ended = transfers.receiving else { return }
        transfers.receiving = nil
        tell(.checkpointFailed(ended.from), &outputs)
    }

    mutating func onReceivingTick(into outputs: inout [Output]) {
        guard transfers.receiving != nil || installing != nil else { return }
        outputs.append(.setTimer(.receiving, after: times.tick...times.tick))
        if let installing { say(.alive, of: installing.number, to: installing.from, into: &outputs) }
        guard let (from, number) = transfers.receiving.map({ ($0.from, $0.number) }) else { return }
        switch transfers.receiving?.watch.tick() ?? .goOn {
        case .goOn: say(.alive, of: number, to: from, into: &outputs)
        case .silent, .stalled:
            outputs.append(.report(.spotted(.receivingGivenUp)))
            say(.ended, of: number, to: from, into: &outputs)
            failReceiving(into: &outputs)
        }
    }

    // MARK: Both

    mutating func onTransferMessage(
        _ message: TransferMessage, _ from: ProcessID, into outputs: inout [Output]
    ) {
        let number = message.number
        if message.content == .greeting { return onGreeting(number, from, into: &outputs) }
        if case .piece(let piece, let count, _, let image) = message.content {
            return onPiece(piece, of: count, image, number, from, into: &outputs)
        }
        if transfers.receiving?.from == from, transfers.receiving?.number == number {
            transfers.receiving?.watch.heard()
            if message.content == .ended { failReceiving(into: &outputs) }
        }
        guard let index = transfers.sending.firstIndex(where: { $0.to == from && $0.number == number }) else {
            // The answer to an earlier checkpoint, which was given up.
            return
        }
        transfers.sending[index].watch.heard()
        switch message.content {
        case .taken(let count) where count > transfers.sending[index].taken || count == 0:
            transfers.sending[index].taken = max(count, transfers.sending[index].taken)
            transfers.sending[index].watch.progressed()
            sendPieces(index, into: &outputs)
        case .installed:
            _ = endSending(index, into: &outputs)
            tell(.checkpointSent(to: from, success: true), &outputs)
        case .ended: failSending(index, into: &outputs)
        case .greeting, .piece, .taken, .alive: break
        }
    }
}
