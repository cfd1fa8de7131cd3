import Automata

extension CausalMulticast {
    /// The stamp that a message carries, and the payload behind it. Nil for a message that is no multicast in
    /// causal order.
    public static func stamp(of message: MulticastMessage) -> (stamp: CausalOrder.Stamp, payload: Payload)? {
        guard case .data(let id, let bytes) = message else { return nil }
        return decode(bytes, number: id.number)
    }
}
