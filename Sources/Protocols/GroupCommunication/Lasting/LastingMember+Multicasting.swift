import Automata
import Multicast

// MARK: Between the application and the member below

extension LastingMember {
    /// After so many bytes a sender is told unasked, so that it need not keep what a tenth of a second
    /// brings.
    private static let untoldLimit = 1 << 20

    mutating func pass(_ input: StatefulMember.Input, at now: Instant, _ outputs: inout [Output]) {
        var wanted: [StatefulMember.Output] = []
        swap(&wanted, &room)
        member?.step(input, at: now, into: &wanted)
        for output in wanted where member != nil {
            switch output {
            case .send(let message, let receiver):
                // All peers get the same digests and proposals.
                if case .group(let message) = message, receiver == peers.first?.process {
                    check.receipts.note(message, from: process)
                }
                if case .part(let part) = message { onSending(part, to: receiver, at: now) }
                outputs.append(.send(.member(message), to: receiver))
            case .setTimer(let timer, let span): outputs.append(.setTimer(.member(timer), after: span))
            case .report(.event(let event)): onEvent(event, at: now, &outputs)
            case .report(.installed(let view)): onInstalled(view, at: now, &outputs)
            case .report(.refused): isRefused = true
            case .report(.ready): isRefused = false
            case .report(.holdsBack(let holds)): outputs.append(.report(.holdsBack(holds)))
            case .report(.stopped(.left)) where check.isResigning: check.lastNeeded = now
            case .report(.stopped(let reason)): outputs.append(.report(.stopped(reason)))
            }
        }
        wanted.removeAll(keepingCapacity: true)
        swap(&wanted, &room)
        if !hasState, !hasToldOfLack, member?.hasAskedAll == true {
            hasToldOfLack = true
            outputs.append(.report(.lacksState))
        }
    }

    private mutating func onInstalled(_ view: View, at now: Instant, _ outputs: inout [Output]) {
        (sentInView, isRefused) = (0, false)
        peers = view.members.filter { $0 != process }.map { other in
            peers.first { $0.process == other } ?? Peer(process: other)
        }
        promises.removeAll { !view.contains($0.receiver) }
        letters.keepOnly(view.members)
        outputs.append(.report(.installed(view)))
        (check.receipts, check.stall, check.suspectsNetwork) = (ReceiptTable(view), nil, false)
        superviseTransfers(at: now, &outputs)
        if log != nil { installInLog(view, &outputs) }
    }

    private mutating func onEvent(_ event: MemberEvent, at now: Instant, _ outputs: inout [Output]) {
        switch event {
        case .waits: outputs.append(.report(.event(event)))
        case .state(let state): onState(state, at: now, &outputs)
        // The member below has begun with nothing.
        case _ where !hasState: abandon(&outputs)
        case .installed(let view):
            holding?.view = view.number
            opening = table
            guard log == nil else { return }
            if awaitsLoading, let kept { outputs.append(.report(.history(kept))) }
            outputs.append(.report(.event(event)))
        case .delivered(let id, let packed): deliver(packed, from: id.sender, &outputs)
        case .stateWanted(let receiver, let since):
            promises.removeAll { $0.receiver == receiver }
            // Without a state nothing is left out of what the receiver hears, and the table must not be ahead
            // of that.
            promises.append(
                Promise(
                    receiver: receiver, since: since, table: givesState ? table : opening, lastProgress: now))
            if givesState {
                outputs.append(.report(.event(event)))
            } else {
                onGave(Payload([]), to: receiver, since)
            }
        }
    }

    private mutating func abandon(_ outputs: inout [Output]) {
        member = nil
        outputs.append(.report(.holdsBack(false)))
        outputs.append(.report(.abandoned))
    }

    // MARK: The state

    mutating func onGave(_ state: Payload?, to receiver: ProcessID, _ since: UInt64) {
        guard let place = promises.firstIndex(where: { $0.receiver == receiver && $0.since == since }) else {
            return
        }
        var form = ByteForm()
        promises.remove(at: place).table.append(to: &form)
        if let peer = peers.firstIndex(where: { $0.process == receiver }) {
            peers[peer].wasDeclined = state == nil
        }
        // Together with the state, the header has the form of `PackedPayloads([table, state])`.
        var header = ByteForm()
        header.append(2 as UInt64)
        header.append(Payload(form.bytes))
        header.append(UInt64(state?.count ?? 0))
        member?.setStateHeader(Payload(header.bytes), for: receiver)
        requests.append(.gave(state, to: receiver, since: since))
    }

    private mutating func onState(_ whole: Payload, at now: Instant, _ outputs: inout [Output]) {
        var parts = PackedPayloads(whole)?.makeIterator()
        guard let table = parts?.next()?.read({ try DeliveryTable(from: &$0) }), let state = parts?.next()
        else {
            return abandon(&outputs)
        }
        if let holding, holding.lineage != lineage, log == nil {
            outputs.append(.report(.yielded(givesState ? state : nil)))
        }
        reportIfStateIsLost(state, &outputs)
        if givesState { outputs.append(.report(.event(.state(state)))) }
        take(table, &outputs)
        // The application gets a second for each MiB.
        transfer.loadingDeadline = now + min(monitoring.stateTimeout, .seconds(UInt64(state.count >> 20)))
        if awaitsLoading, givesState { isLoading = true } else { confirmState(&outputs) }
    }

    mutating func confirmState(_ outputs: inout [Output]) {
        guard hasState else { return }
        isLoading = false
        for peer in peers { outputs.append(.send(.delivered(0), to: peer.process)) }
    }

    /// No multicast of an earlier name is delivered behind the view that took this name in, so the table is
    /// final for them.
    mutating func take(_ table: DeliveryTable, _ outputs: inout [Output]) {
        (self.table, hasState) = (table, true)
        holding = lineage.map { KeptState($0, view: 0, multicasts: 0) }
        guard !isFresh, let lost = outbox.resume(behind: table.last(of: life)) else { return }
        outputs.append(.report(.lost(lost)))
    }

    // MARK: Multicasts

    mutating func send(at now: Instant, _ outputs: inout [Output]) {
        while !isRefused, let batch = outbox.unsent, maySend {
            let mark = outputs.count
            outputs.append(.report(.sends(batch.payloads)))
            let parcel = Parcel(batch, of: life, firstInView: sentInView + 1)
            pass(.requested(.multicast(parcel.packed)), at: now, &outputs)
            guard !isRefused else {
                outputs.remove(at: mark)
                return
            }
            outbox.wasSent()
            sentInView += UInt64(batch.payloads.count)
        }
        // A lone member gets no confirmations.
        if peers.isEmpty, !outbox.isEmpty { settle() }
    }

    private mutating func deliver(_ packed: PackedPayloads, from sender: ProcessID, _ outputs: inout [Output])
    {
        guard let parcel = Parcel(packed) else { return }
        table.note(parcel.last, of: parcel.life, in: holding?.view ?? 0)
        let first = MulticastID(sender: sender, number: parcel.firstInView)
        outputs.append(.report(.event(.delivered(first, parcel.payloads))))
        guard let place = peers.firstIndex(where: { $0.process == sender }) else { return }
        peers[place].untold += packed.whole.count
        guard peers[place].untold >= Self.untoldLimit, !isLoading else { return }
        peers[place].untold = 0
        outputs.append(.send(.delivered(parcel.last), to: sender))
    }

    mutating func askWhoLags(_ outputs: inout [Output]) {
        settle()
        guard !outbox.isEmpty, view != nil else { return }
        for peer in peers where peer.hasState && peer.confirmed < outbox.accepted {
            outputs.append(.send(.asks(life), to: peer.process))
        }
    }

    mutating func onDelivered(_ number: UInt64, by other: ProcessID) {
        guard let place = peers.firstIndex(where: { $0.process == other }) else { return }
        peers[place].confirmed = max(peers[place].confirmed, number)
        peers[place].hasState = true
        settle()
    }

    private mutating func settle() {
        guard hasState, view != nil else { return }
        outbox.drop(through: peers.reduce(table.last(of: life)) { min($0, $1.confirmed) })
    }
}
