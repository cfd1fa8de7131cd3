/// What a seed can draw: an incident, or a task from the manual. Each starts from a healthy cluster.
enum Procedure: String, CaseIterable, Sendable {
    case requests, faults, outage, handover, pause
    case catchUp = "catch-up"
    case powerFailure = "power-failure"
    case clientCrash = "client-crash"
    case clientOutage = "client-outage"
    case blockedOutput = "blocked-output"
    case fullDisk = "full-disk"
    case failedSync = "failed-sync"
    case readError = "read-error"
    case bitFlip = "bit-flip"
    case lostWrites = "lost-writes"
    case lostWAL = "lost-wal"
    case unmountedWAL = "unmounted-wal"
    case wipe, rollback, join, replace, restart, maintenance, undo, restore
    case keptRevisions = "kept-revisions"
    case secondCluster = "second-cluster"
    case forkedLog = "forked-log"
    case forceNewCluster = "force-new-cluster"
    case standby, recover, move, tls
    case deadVoter = "dead-voter"
    case preferredLeader = "preferred-leader"
    case largeDeletion = "large-deletion"
    case moreAPIs = "more-apis"
    case lateResponse = "late-response"
    case lateEvent = "late-event"
    case abortedRequests = "aborted-requests"
    case slowNetwork = "slow-network"
    case revert, drill, revocation
    case startOver = "start-over"

    var losesData: Bool {
        [
            .readError, .bitFlip, .lostWrites, .lostWAL, .wipe, .rollback, .replace, .deadVoter,
            .secondCluster, .forkedLog, .revert,
        ].contains(self)
    }

    var suitsOneServer: Bool {
        [
            .requests, .faults, .powerFailure, .clientCrash, .clientOutage, .blockedOutput, .fullDisk,
            .failedSync, .unmountedWAL, .join, .restart, .undo, .restore, .keptRevisions, .standby,
            .largeDeletion, .abortedRequests, .lateEvent, .drill,
        ].contains(self)
    }
}

extension Site {
    func perform(_ procedure: Procedure) async {
        switch procedure {
        case .requests: await sendRequests()
        case .faults: await disturb(times: World.random.number(in: 2...6))
        case .outage: await loseOneServer()
        case .handover: await passLocksOnDuringOutage()
        case .pause: await pauseBriefly()
        case .catchUp: await catchUpFromCheckpoint()
        case .secondCluster: await bootstrapSecondCluster()
        case .forkedLog: await forkLog()
        case .powerFailure: await failPower()
        case .clientCrash: await workload.crashHolder()
        case .clientOutage: await cutClientsOff()
        case .blockedOutput: await blockOutput()
        case .fullDisk: await fillDisk(of: anyServer())
        case .failedSync: await failSync()
        case .readError: await makeBlockUnreadable()
        case .bitFlip: await flipBit()
        case .lostWrites: await loseLastWrites()
        case .lostWAL: await loseWAL()
        case .unmountedWAL: await startWithoutWALs()
        case .wipe: await wipe()
        case .rollback: await rollBack()
        case .join: await joinAndLeave()
        case .replace: await replace()
        case .restart: await restartInTurn()
        case .maintenance: await maintain()
        case .undo: await undo()
        case .keptRevisions: await restoreKeepingRevisions()
        case .restore: await restore()
        case .forceNewCluster: await loseMajority()
        case .standby: await promoteStandby()
        case .recover: await recoverQuorum()
        case .move: if World.oneIn(3) { await startCopyAtFormerAddress() } else { await changeAddresses() }
        case .tls: await turnOnPeerTLS()
        case .deadVoter: await replaceUnattended()
        case .preferredLeader: await preferLeader()
        case .largeDeletion: await deleteLargeTrees()
        case .moreAPIs: await turnOnAllAPIs()
        case .lateResponse: await delayLastResponse()
        case .lateEvent: await delayLastEvent()
        case .abortedRequests: await abortRequests()
        case .slowNetwork: await delayPeerTraffic()
        case .revert: await revertMachine()
        case .drill: await rehearseRecovery()
        case .startOver: await startOver()
        case .revocation: await revokePermissions()
        }
    }
}
