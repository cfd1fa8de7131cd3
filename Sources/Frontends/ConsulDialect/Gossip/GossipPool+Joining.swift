import Serf

extension GossipPool {
    /// `consul join`: joins the pool at the address, or else performs `invitation`, which is for a new Synod server.
    package func join(_ address: String, orElse invitation: @escaping AgentAction) -> AgentAction {
        { [self] (completion: @escaping @Sendable (String?) -> Void) in
            guard let host else { return invitation(completion) }
            Task {
                do {
                    try await host.join(settings.target(address))
                    completion(nil)
                } catch {
                    let reason: String =
                        (error as? SerfError).map { ". Cannot join its gossip pool: \($0)" } ?? ""
                    invitation { completion($0.map { $0 + reason }) }
                }
            }
        }
    }
}
