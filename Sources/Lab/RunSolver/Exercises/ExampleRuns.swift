import SpaceTime

/// Typed runs to start from. Their diagrams are the figures of the concept pages, and each topic has one of its own name.
package enum ExampleRuns {
    package static func text(named name: String) throws -> String {
        guard let example = all.first(where: { $0.name == name }) else {
            throw RunError(nil, "there is no example \"\(name)\"; the examples are \(all.map(\.name).listed)")
        }
        return example.text
    }

    /// The example's diagram in SVG.
    package static func figure(named name: String) throws -> String {
        try Solution(text(named: name)).sections[0].diagram().figure
    }

    package static let all: [(name: String, text: String)] = [
        (
            "lamport",
            """
            show: lamport, vector
            P1: local a; b = send m1 to P2; local c; d = receive m3
            P2: e = receive m1; f = send m2 to P3
            P3: local g; h = send m3 to P1; i = receive m2
            """
        ),
        (
            "vector",
            """
            show: vector
            P1: local a; b = send m1 to P2; local c; d = receive m3
            P2: e = receive m1; f = send m2 to P3
            P3: local g; h = send m3 to P1; i = receive m2
            """
        ),
        (
            "cuts",
            """
            P1: local a; b = send m1 to P2; local c; d = receive m2
            P2: e = receive m1; f = send m2 to P1; local g
            cut X: a, e
            cut Y: c, f
            """
        ),
        (
            "snapshot",
            """
            p1: balance 100; send $83 to p2; snapshot
            p2: balance 150; receive $83; send $81 to p1; send $14 to p1; send $119 to p1
            p2: receive marker from p1
            p1: receive $81, $14, $119; receive marker from p2
            """
        ),
        (
            "token",
            """
            title: A token crosses the marker
            P1: snapshot; b = receive token; receive marker from P2
            P2: a = send token to P1; receive marker from P1
            """
        ),
        (
            "initiators",
            """
            title: Two initiators, one snapshot
            channels: p1 -> p2, p2 -> p3, p3 -> p1
            p1: balance 100; send $83 to p2; snapshot; receive marker from p3
            p2: balance 150; receive $83; send $81 to p3; receive marker from p1
            p3: balance 200; snapshot; receive $81; receive marker from p2
            """
        ),
        (
            "order",
            """
            title: Total order that is not causal
            p1: multicast x; multicast y; deliver y; deliver x
            p2: deliver y, x
            """
        ),
        (
            "relay",
            """
            title: R-multicast survives the sender's crash
            p1: multicast m; crash
            p2: receive m
            p3: receive m from p2
            """
        ),
        (
            "views",
            """
            title: A view change without a flush
            p1: multicast m; crash
            p2: deliver m; view V2 {p2, p3}
            p3: local; view V2
            """
        ),
        (
            "fifo",
            """
            show: fifo
            p1: receive second; receive first
            p2: multicast first; multicast second
            """
        ),
        (
            "causal",
            """
            show: causal
            p1: multicast question
            p2: receive question
            p2: multicast answer
            p1: receive answer
            p3: receive answer
            p3: receive question
            """
        ),
        (
            "sequencer",
            """
            sequencer: p1
            p1: receive b; receive a
            p2: multicast a; receive b; receive order b; receive order a
            p3: multicast b; receive a; receive order b; receive order a
            """
        ),
        (
            "isis",
            """
            p1: priority 4; multicast a; receive b
            p2: priority 4; receive a; receive b
            p3: priority 4; multicast b; receive a
            """
        ),
        (
            "paxos",
            """
            processes: p1, a1, a2, a3, p2
            acceptors: a1, a2, a3
            p1: wants v1; prepare 1.p1 to a1, a2; accept 1.p1 to a1, a2
            p2: wants v2; prepare 1.p2 to a2, a3; accept 1.p2 to a2, a3
            """
        ),
        (
            "duel",
            """
            title: Two proposers preempt each other
            processes: p1, a1, a2, a3, p2
            acceptors: a1, a2, a3
            p1: wants v1; prepare 1 to a1, a2
            p2: wants v2; prepare 2 to a2, a3
            p1: accept 1 to a2; prepare 3 to a1, a2
            p2: accept 2 to a2
            """
        ),
        (
            "rounds",
            """
            rounds: 3
            p1: input 0; crash in round 1 after sending to p2
            p2: input 1; crash in round 2 after sending to p3
            p3: input 1
            p4: input 1
            """
        ),
        (
            "liveness",
            """
            P1: request; enter
            P2: request
            forever:
            P1: exit; request; enter
            """
        ),
        (
            "flp",
            """
            show: flp
            processes: P, A, B, C, Q
            acceptors: A, B, C
            P: wants 0; prepare 1 to A, B; accept 1 to A
            Q: wants 1; prepare 2 to B, C; accept 2 to C; accept 2 to B
            """
        ),
        (
            "fencing",
            """
            title: A fencing token stops a former holder
            processes: Locks, A, B, Store
            cut two holders: regrants, pauses, "B holds"
            Locks: grants = send "token 1" to A; local "A expires"; regrants = send "token 2" to B
            A: "A holds" = receive "token 1"; local pauses; local resumes; "A writes" = send "write 1" to Store
            B: "B holds" = receive "token 2"; "B writes" = send "write 2" to Store
            Store: stored = receive "write 2"; rejected = receive "write 1"
            """
        ),
        (
            "gossip",
            """
            title: A slow member refutes a suspicion
            processes: A, B, C
            cut C is suspected: suspects, forwards, stalls
            A: probes = send ping to C; suspects = send "suspect 1" to B; clears = receive "alive 2"
            B: hears = receive "suspect 1"; forwards = send "gossip" to C
            C: local stalls; learns = receive "gossip"; refutes = send "alive 2" to A
            """
        ),
        (
            "snapshots",
            """
            title: Which snapshots can be recorded?
            explore: snapshots
            P1: a = send m1 to P2; snapshot; b = receive m2
            P2: c = receive m1; d = send m2 to P1; local e
            """
        ),
        (
            "orders",
            """
            title: Which delivery orders are allowed?
            explore: orders
            P1: multicast a; multicast b
            P2: receive a; multicast c
            """
        ),
        (
            "values",
            """
            title: Which values can still be chosen?
            explore: values
            acceptors: A, B, C
            P: wants x; prepare 1 to A, B; accept 1 to A
            Q: wants y; prepare 2 to B
            """
        ),
        (
            "counterexample",
            """
            title: An acceptor that forgets its promise
            without: durable-promise
            """
        ),
    ]
}
