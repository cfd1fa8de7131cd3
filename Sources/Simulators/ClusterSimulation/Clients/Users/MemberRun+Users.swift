import Automata
import Coordination
import Member
import Simulation

extension MemberRun {
    /// Sends requests of etcd's users in place of a request of the other etcd clients. Returns whether it did.
    mutating func sendUserRequests(to process: ProcessID) throws(Violation) -> Bool {
        let requests: [UserRequest] =
            clients.users?.requests(judge.users.model, revision: judge.revision) ?? []
        for request in requests {
            judge.users.onSent(request)
            let sent: MemberRequest = clients.ask(process, .otherCommand, judge.known, cluster.now) { _ in
                .command(request.payload)
            }
            try submit(sent, to: process)
        }
        return !requests.isEmpty
    }
}

extension MemberClients {
    /// In a run with users, authentication may be enabled at any time, so the other clients act as root.
    func encode(_ command: Command) -> Payload {
        EntryPayload.encode(
            users == nil ? command : ActingCommand(command, by: UserWorkload.administrator).encoded)
    }
}
