import ChubbyProtocol

// A member that is not the master tells its clients who is.
extension CellDesk {
    /// `found` receives the master's address, or nil unless it is known to be another member's.
    func locateMaster(_ found: @escaping (String?) -> Void) {
        guard !isProxy, let backend else { return found(nil) }
        submit(.locate, CellRequest(), from: nil) { [weak self] reply in
            guard case .ready(.success(let answer)) = reply, !answer.master.isEmpty,
                answer.master != self?.ownAddress
            else { return found(nil) }
            found(answer.master)
        }
        backend.onReadComplete()
    }

    /// Passes a refusal on. If it says that this member is not the master, the master's address is added to
    /// its text and passed as well. Its kind, on which clients act, stays the same.
    func namingMaster(in refusal: CellRefusal, _ send: @escaping (CellRefusal, _ master: String?) -> Void) {
        guard refusal == .notMaster else { return send(refusal, nil) }
        locateMaster { master in send(master.map(CellRefusal.notMaster(but:)) ?? refusal, master) }
    }
}

extension CellRefusal {
    static let rateLimited = CellRefusal(.overLimit, "rate limit exceeded, try again later")

    static func notMaster(but master: String) -> CellRefusal {
        CellRefusal(.unavailable, "\(CellRefusal.notMaster.description); the master is at \(master)")
    }
}
