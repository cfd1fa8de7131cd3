import Automata
import Lifecycle
import Testing

@Suite("Agreement on the initial members") struct BootstrapAgreementTests {
    private static let now = Instant.zero + .seconds(100)

    private func server(_ name: String, at address: String? = nil) -> JoinCandidate {
        JoinCandidate(name: name, peerURLs: [address ?? name])
    }

    /// Server a, which expects two, after b has answered.
    private func agreement(
        listed: [String] = ["a", "b"], change: (inout BootstrapAgreement.Report) -> Void = { _ in }
    ) -> BootstrapAgreement {
        var agreement = BootstrapAgreement(
            own: .init(candidate: server("a"), token: 0, expected: 2), listed: listed, at: .zero)
        var report = BootstrapAgreement.Report(candidate: server("b"), token: 0, expected: 2)
        report.proposal = [server("a"), server("b")]
        change(&report)
        agreement.receive(.empty(report), from: "b", askedAt: Self.now)
        return agreement
    }

    @Test(
        "a listed address is skipped only if a client agent runs there and no server answers",
        arguments: ["nobody", "a", "b"], [false, true])
    func clientAgent(told: String, hasFailed: Bool) {
        var agreement = agreement(listed: ["a", "b", "x"]) { $0.clientAgents = told == "b" ? ["x"] : [] }
        if told == "a" { agreement.list(clientAgents: ["x"]) }
        if hasFailed { agreement.onFailure(at: "x") }
        let expected: BootstrapAgreement.Decision =
            told != "nobody" && hasFailed ? .commit([server("a"), server("b")]) : .wait(.unanswered(["x"]))
        #expect(agreement.decision(at: Self.now) == expected)
        #expect(agreement.report(at: Self.now).clientAgents == (told == "a" ? ["x"] : []))
    }

    @Test(
        "one list never forms two clusters while one listed server keeps its disk",
        arguments: BootstrapWorld.Shape.allCases)
    func neverTwo(shape: BootstrapWorld.Shape) {
        var formed = 0
        for seed in UInt64(1)...24 {
            let count = 3 + Int(seed % 4)
            var world = BootstrapWorld(seed: seed, count: count, expected: 1 + Int(seed % 3), shape: shape)
            let keeper = shape == .first ? 0 : world.draw(count)
            if world.draw(5) == 0 { world.servers[world.draw(count)].expected = world.draw(4) }
            world.lossPercent = world.draw(30)
            world.longestDelayMilliseconds = 1 + world.draw(3000)
            for _ in 0..<16 {
                let index = world.draw(count)
                switch world.draw(8) {
                case 0: world.servers[index].agreement = nil
                case 1: world.start(index)
                case 2: world.sides = world.sides.map { _ in 0 }
                case 3: for other in 0..<count { world.sides[other] = world.draw(2) }
                case 4:
                    for other in 0..<count where other != keeper && world.draw(4) > 0 { world.wipe(other) }
                default: world.startStopped()
                }
                world.run(rounds: 1 + world.draw(10))
            }
            #expect(world.clusters.count <= 1, "seed \(seed)")
            formed += world.clusters.count
        }
        #expect(formed >= 8, "too few seeds form a cluster to show anything")
    }

    @Test(
        "servers that start at any time over a lossy network all end in one cluster",
        arguments: BootstrapWorld.Shape.allCases)
    func allArrive(shape: BootstrapWorld.Shape) {
        for seed in UInt64(1)...24 {
            let count = 3 + Int(seed % 4)
            var world = BootstrapWorld(seed: seed, count: count, expected: 3, shape: shape)
            world.lossPercent = world.draw(20)
            world.longestDelayMilliseconds = 1 + world.draw(1500)
            for _ in 0..<12 {
                let index = world.draw(count)
                // When the list names all servers, restarts cannot change the set either.
                if world.servers[index].agreement == nil || shape != .first { world.start(index) }
                world.run(rounds: world.draw(5))
            }
            world.startStopped()
            world.run(rounds: 60)
            #expect(world.clusters.count == 1 && world.servers.allSatisfy { $0.cluster == 0 }, "seed \(seed)")
            #expect(world.clusters.allSatisfy { $0.count >= 3 }, "seed \(seed)")
        }
    }

    @Test("a server commits only when the others propose the same set")
    func unanimity() {
        #expect(agreement().decision(at: Self.now) == .commit([server("a"), server("b")]))
        let other = agreement { $0.proposal.append(server("c")) }
        #expect(other.decision(at: Self.now) == .wait(.disagreement([server("b")])))
    }

    @Test("a silent listed address, a wrong advertised URL or a conflict forbids a proposal")
    func obstacles() {
        let cases: [(BootstrapAgreement, BootstrapAgreement.Obstacle)] = [
            (agreement(listed: ["b", "c"]), .unanswered(["c"])),
            (agreement { $0.candidate = server("b", at: "wrong") }, .unanswered(["wrong"])),
            (agreement { $0.expected = 3 }, .differentSize(server("b"), expected: 3)),
            (agreement { $0.token = 1 }, .differentToken(server("b"))),
            (
                agreement { $0.candidate = server("a", at: "b") },
                .duplicate(server("a"), server("a", at: "b"))
            ),
            (
                agreement { $0.candidate = server("b", at: "https://b") },
                .mixedSchemes(secure: server("b", at: "https://b"), plain: server("a"))
            ),
        ]
        for (agreement, obstacle) in cases {
            #expect(agreement.decision(at: Self.now) == .wait(obstacle))
            #expect(agreement.report(at: Self.now).proposal.isEmpty)
        }
    }

    @Test("a server that may bootstrap alone agrees with any expected size")
    func sizeOne() {
        #expect(agreement { $0.expected = 1 }.decision(at: Self.now) == .commit([server("a"), server("b")]))
    }

    @Test("a server that has seen a running cluster never bootstraps")
    func runningCluster() {
        var agreement = agreement()
        agreement.receive(.running, from: "c", askedAt: .zero)
        agreement.expire(at: Self.now)
        #expect(agreement.decision(at: Self.now) == .wait(.clusterExists))
        agreement.receive(.committed([server("a"), server("b")]), from: "b", askedAt: Self.now)
        #expect(agreement.decision(at: Self.now) == .wait(.clusterExists))
    }

    @Test("a server adopts a commitment only if it is part of it")
    func adoption() {
        var agreement = agreement()
        agreement.receive(.committed([server("c"), server("d")]), from: "c", askedAt: Self.now)
        #expect(agreement.decision(at: Self.now) == .wait(.otherBootstrap(address: "c")))
        agreement.receive(.committed([server("a"), server("c")]), from: "c", askedAt: Self.now)
        #expect(agreement.decision(at: Self.now) == .commit([server("a"), server("c")]))
    }

    @Test("a server that lists only itself listens first, and one without an expected size never begins")
    func alone() {
        func decision(expected: Int, after time: TimeSpan) -> BootstrapAgreement.Decision {
            BootstrapAgreement(
                own: .init(candidate: server("a"), token: 0, expected: expected), listed: ["a"], at: .zero
            )
            .decision(at: .zero + time)
        }
        #expect(decision(expected: 1, after: .seconds(1)) == .wait(.listening))
        #expect(decision(expected: 1, after: .seconds(3)) == .commit([server("a")]))
        #expect(decision(expected: 2, after: .seconds(3)) == .wait(.tooFew([server("a")])))
        #expect(decision(expected: 0, after: .seconds(3)) == .wait(.notExpected))
    }
}
