import Automata
import Coordination
import Member
import Paxos
import Replica

// What an operator reads and counts, and who is there.
extension ReplicaThread {
    func onLinksChanged() {
        let links = network.links
        let versions: [MemberVersions] = links.compactMap { link in
            link.welcome?.commands.map { MemberVersions(link.peer, $0) }
        }
        updateSupervision()
        tell(.understood(versions))
        tell(.reached(links.filter(\.isConnected).map(\.peer)))
    }

    func say(_ what: MemberReport) {
        switch what {
        case .leaderLost(let leader, let round):
            publishState()
            report(.info, "lost the leader \(member: leader) at ballot round \(round, as: "round")")
        case .leaderFound(let leader, let round, let isFirst):
            publishState()
            if !isFirst { instruments.leaderChanges.add(1) }
            report(
                .info,
                leader == identity.memberID
                    ? "this member is the leader at ballot round \(round, as: "round")"
                    : "\(member: leader) is the leader at ballot round \(round, as: "round")")
        case .waiting(let reached, let voters): sayWhoIsMissing(reached, voters)
        case .compacts(let revision):
            report(.info, "compacting the history before revision \(revision, as: "revision")")
        case .raisesNoSpace:
            let causes: LogLine = member.spaceShortages.reduce(LogLine("")) { $0 + $1.text(options) + "; " }
            let line: LogLine =
                LogLine("raising the NOSPACE alarm: ") + causes + "see docs/operations/quotas.md"
            report(.warning, line.with("alarm", .text("NOSPACE")))
        case .disarmsNoSpace:
            report(
                .info,
                LogLine("space is available again: disarming the NOSPACE alarm").with(
                    "alarm", .text("NOSPACE")))
        case .raisesCorrupt(let process, let slot):
            report(
                .error,
                """
                raising the CORRUPT alarm for \(member: process): it reports slot \(slot, as: "slot") as \
                committed, but the leader has no record of that. A member has lost acknowledged writes. Stop \
                the clients and compare the members; see docs/operations/disaster.md
                """)
        case .raisesDivergent(let process?):
            report(
                .error,
                "raising the CORRUPT alarm for \(member: process): its store differs from the "
                    + "majority's. That member stops serving until it has replaced its store")
        case .raisesDivergent(nil):
            report(
                .error,
                LogLine(
                    """
                    raising the CORRUPT alarm: the members' stores differ and no majority of independent \
                    members agrees. A store that was copied from another member does not count a second \
                    time. No store has been changed. Compare the members and force a new cluster from the \
                    right one; see docs/operations/disaster.md
                    """))
        case .storesCompared(let slot, let areEqual): onStoresCompared(at: slot, areEqual: areEqual)
        case .logConflict(let conflict): say(conflict)
        case .copyAwaits(let voters): sayCopyAwaits(voters)
        case .storeFull: report(.error, "the store's disk is full: \(lackOfRoom, as: "error")")
        case .storeHasRoom: report(.info, "the store's disk has free space again")
        case .storeSuspended(let error):
            report(
                .error,
                "an fsync of the store failed (\(error.message)): rebuilding the store from its last "
                    + "flush and the WAL. This member serves no reads and applies no writes until then")
        case .storeMadeAnew(let took, let isWanted, let isAsked):
            let bytes = (try? store.store)?.size.total ?? 0
            report(
                isWanted ? .info : .debug,
                "rebuilt the store in \(took, as: "took"); its size is now \(bytes, as: "bytes") bytes")
            if isAsked { instruments.defragment.record(took) }
        case .logFull(let isFull):
            report(
                isFull ? .error : .info,
                isFull
                    ? "the WAL's disk is full: this member cannot write until you free disk space"
                    : "the WAL's disk has free space again")
        case .logSpaceLow(let isLow):
            report(
                isLow ? .warning : .info,
                isLow
                    ? "the WAL's disk is nearly full" : "the WAL's disk is no longer nearly full")
        case .logBehind(let isBehind, let bytes):
            report(
                isBehind ? .warning : .info,
                isBehind
                    ? "the WAL's disk is slow: \(bytes, as: "bytes") bytes are waiting to be "
                        + "written, so new writes are refused"
                    : "the WAL's disk has caught up: accepting writes again")
        case .leavesToQuickerDisk(let heir):
            report(
                .warning,
                """
                the WAL's disk has completed no write for more than \
                \(options.electionTimeout, as: "election-timeout"): transferring leadership to \
                \(member: heir)
                """
            )
        case .proposalFailed: instruments.proposalsFailed.add(1)
        case .readsFailed(let count): instruments.readsFailed.add(count)
        case .slowRead: instruments.slowReads.add(1)
        case .leaseRenewed: instruments.leasesRenewed.add(1)
        }
    }

    /// Of one batch: thousands may come together, as when a network was cut.
    func say(_ incidents: [Consequences.Incident]) {
        let told = incidents.prefix(16)
        for incident in told { report(.info, LogLine(incident.text)) }
        guard incidents.count > told.count else { return }
        report(
            .info,
            "\(incidents.count - told.count, as: "suppressed") similar messages suppressed; "
                + "--log-level=debug shows them")
        for incident in incidents[told.endIndex...] { report(.debug, LogLine(incident.text)) }
    }

    /// A cluster that does not start is most often one whose members do not reach each other.
    private func sayWhoIsMissing(_ reached: [ProcessID], _ voters: [ProcessID]) {
        let awaited = reached.count > voters.count / 2 ? "a leader" : "a quorum"
        let names = { (members: [ProcessID]) in
            members.isEmpty ? "none" : members.map(self.report.names.name).sorted().joined(separator: ", ")
        }
        let advice: LogLine =
            reached.count > voters.count / 2
            ? ". If that lasts, members have lost their votes with their data; run synod admin doctor" : ""
        report(
            .warning,
            "waiting for \(awaited): reached \(names(reached), as: "reached") of \(names(voters), as: "voters")"
                + advice
        )
    }

    // MARK: links

    func measureLinks() {
        let isDue = lastMeasurement + .seconds(1) < now
        if isDue { lastMeasurement = now }
        for link in network.links {
            let dropped = Int(link.takeDropped())
            instruments.peerSendFailures.add(dropped)
            if member.glance.isLeading { instruments.heartbeatSendFailures.add(dropped) }
            if isDue { link.measureRoundTrip() }
        }
    }
}
