import Automata

// Every fault of networks, disks and machines, one row each. The order of the rows is the order of the draws.
extension Fault {
    package static var all: [Fault] { ofMessages + ofProcesses + ofDisks + ofConnections + ofMachines }

    private static var ofMessages: [Fault] {
        [
            Fault(
                name: "late-messages",
                draw: { mix, dice in
                    guard dice.isPresent() else { return }
                    mix.network.delay.spikesPPM = dice.random.below(20_000)
                    mix.network.delay.spike = dice.milliseconds(10...2_000)
                },
                remove: { $0.network.delay.spikesPPM = 0 },
                heal: { $0.mix.network.delay.spikesPPM = 0 }),
            Fault(
                name: "lost-messages",
                draw: { mix, dice in
                    guard dice.isPresent() else { return }
                    mix.network.lossPPM = dice.random.below(dice.random.coin() ? 10_000 : 150_000)
                },
                remove: { $0.network.lossPPM = 0 },
                heal: { $0.mix.network.lossPPM = 0 }),
            Fault(
                name: "repeated-messages",
                draw: { mix, dice in
                    if dice.isPresent() { mix.network.duplicationPPM = dice.random.below(100_000) }
                },
                remove: { $0.network.duplicationPPM = 0 },
                heal: { $0.mix.network.duplicationPPM = 0 }),
        ]
    }

    private static var ofProcesses: [Fault] {
        [
            Fault(
                name: "slow-syncs",
                draw: { mix, dice in
                    mix.sync.usual = TimeSpan(nanoseconds: dice.random.element([50_000, 300_000, 3_000_000]))
                    guard dice.isPresent() else { return }
                    mix.sync.spikesPPM = dice.random.below(20_000)
                    mix.sync.spike = dice.milliseconds(50...1_500)
                },
                remove: { $0.sync.spikesPPM = 0 },
                heal: { $0.mix.sync.spikesPPM = 0 }),
            Fault(
                name: "crashes",
                draw: { mix, dice in
                    mix.crashRules.keepsUnsynced = dice.random.chance(800_000)
                    mix.crashRules.tears = dice.random.chance(800_000)
                    mix.crashRules.leavesHoles = dice.random.chance(500_000)
                    guard dice.isPresent() else { return }
                    mix.crashes = dice.strikes(every: 300...4_000, shortest: 1, longest: 100...6_000)
                    mix.mostDown = dice.random.number(in: 1...dice.processes)
                },
                remove: { $0.crashes = nil },
                strike: Strike(times: \.crashes) { $0.strikeDown($1, for: $2) },
                healMachine: { $0.hosts[$1].crashesAtNextSync = false },
                count: ("crashes", \.crashes)),
            Fault(
                name: "blackouts",
                draw: { mix, dice in
                    guard mix.crashes != nil, dice.random.coin() else { return }
                    mix.blackoutsPPM = dice.random.below(150_000)
                },
                remove: { $0.blackoutsPPM = 0 },
                count: ("blackouts", \.blackouts)),
            Fault(
                name: "partitions",
                draw: { mix, dice in
                    guard dice.isPresent() else { return }
                    mix.partitions = dice.strikes(every: 500...5_000, shortest: 50, longest: 200...6_000)
                    mix.partitionKinds = PartitionKind.allCases.filter { _ in dice.random.coin() }
                    if mix.partitionKinds.isEmpty { mix.partitionKinds = [.groups, .isolated] }
                },
                remove: { $0.partitions = nil },
                strike: Strike(times: \.partitions, isOfOneMachine: false) { cluster, _, lasting in
                    cluster.strikePartition(for: lasting)
                    return .other
                },
                heal: { cluster in
                    cluster.partitionGeneration += 1
                    cluster.heal()
                },
                count: ("partitions", \.partitions)),
            Fault(
                name: "clogged-links",
                draw: { mix, dice in
                    guard dice.isPresent() else { return }
                    mix.clogs = dice.strikes(every: 300...4_000, shortest: 20, longest: 100...3_000)
                },
                remove: { $0.clogs = nil },
                strike: Strike(times: \.clogs, isOfOneMachine: false) { cluster, victim, lasting in
                    let other = cluster.faultRandom.element(cluster.processes)
                    cluster.clog(victim, other, lasting: lasting)
                    return .other
                },
                heal: { $0.network.unclogAll() },
                count: ("clogged links", \.clogs)),
            Fault(
                name: "pauses",
                draw: { mix, dice in
                    guard dice.isPresent() else { return }
                    mix.pauses = dice.strikes(every: 500...5_000, shortest: 10, longest: 50...4_000)
                },
                remove: { $0.pauses = nil },
                strike: Strike(times: \.pauses) { cluster, victim, lasting in
                    cluster.pause(victim, lasting: lasting)
                    return .other
                },
                healMachine: { $0.resume($0.processes[$1]) },
                count: ("pauses", \.pauses)),
            Fault(
                name: "clock-rates",
                draw: { mix, dice in
                    guard dice.isPresent() else { return }
                    mix.clockSkewPPM = dice.random.element([100, 1_000, 20_000, 100_000])
                },
                remove: { $0.clockSkewPPM = 0 }),
        ]
    }

    private static var ofDisks: [Fault] {
        [
            Fault(
                name: "power-losses",
                draw: { $0.crashRules.powerLossPPM = $1.random.element([0, 300_000, 700_000, 1_000_000]) },
                remove: { $0.crashRules.powerLossPPM = 0 },
                count: ("losses of power", \.powerLosses)),
            Fault(
                name: "failed-syncs",
                draw: { if $1.random.chance(300_000) { $0.failedSyncsPPM = $1.random.below(3_000) } },
                remove: { $0.failedSyncsPPM = 0 },
                healMachine: { $0.hosts[$1].disk.cachedFiles.mendSyncs() }),
            Fault(
                name: "failed-starts",
                draw: { if $1.isPresent() { $0.failedStartsPPM = $1.random.below(200_000) } },
                remove: { $0.failedStartsPPM = 0 },
                count: ("starts cut short", \.failedStarts)),
        ]
    }

    private static var ofConnections: [Fault] {
        [
            Fault(
                name: "resets", family: .connections,
                draw: { $0.resets = $1.connectionStrikes() },
                remove: { $0.resets = nil },
                strike: Strike(times: \.resets, isOfOneMachine: false) { cluster, victim, _ in
                    guard let other = cluster.drawnPeer(of: victim) else { return .other }
                    cluster.reset(victim, other, cluster.faultRandom.element(Lane.allCases))
                    return .other
                },
                count: ("connections that ended", \.resets)),
            Fault(
                name: "half-opens", family: .connections,
                draw: { $0.halfOpens = $1.connectionStrikes() },
                remove: { $0.halfOpens = nil },
                strike: Strike(times: \.halfOpens, isOfOneMachine: false) { cluster, victim, _ in
                    cluster.strikeHalfOpen(victim)
                    return .other
                },
                count: ("half-open directions", \.halfOpens)),
            Fault(
                name: "silent-machines", family: .connections,
                draw: { if $1.random.coin() { $0.powerCutsPPM = 500_000 } },
                remove: { $0.powerCutsPPM = 0 },
                count: ("machines that went silent", \.powerCuts)),
        ]
    }

    private static var ofMachines: [Fault] {
        [
            Fault(
                name: "suspensions", family: .machines,
                draw: { mix, dice in
                    guard dice.random.chance(300_000) else { return }
                    mix.suspensions = dice.strikes(every: 500...5_000, shortest: 10, longest: 50...6_000)
                },
                remove: { $0.suspensions = nil },
                strike: Strike(times: \.suspensions) { cluster, victim, lasting in
                    cluster.suspend(victim, lasting: lasting)
                    return .other
                },
                healMachine: { $0.resume($0.processes[$1]) },
                count: ("suspended machines", \.suspensions)),
            Fault(
                name: "clock-jumps", family: .machines,
                draw: { mix, dice in
                    guard dice.random.chance(200_000) else { return }
                    mix.clockJumps = dice.strikes(every: 500...4_000, shortest: 1, longest: 100...5_000)
                },
                remove: { $0.clockJumps = nil },
                strike: Strike(times: \.clockJumps) { cluster, victim, lasting in
                    cluster.advanceClock(of: victim, by: lasting)
                    return .other
                },
                count: ("clocks that leapt ahead", \.clockJumps)),
            Fault(
                name: "slow-disks", family: .machines,
                draw: { mix, dice in
                    guard dice.random.chance(300_000) else { return }
                    mix.slowDisks = dice.strikes(every: 500...5_000, shortest: 100, longest: 500...4_000)
                },
                remove: { $0.slowDisks = nil },
                strike: Strike(times: \.slowDisks) { cluster, victim, lasting in
                    cluster.slowDisk(of: victim, lasting: lasting)
                    return .other
                },
                healMachine: { $0.hosts[$1].slowUntil = .zero },
                count: ("slow disks", \.slowDisks)),
        ]
    }
}
