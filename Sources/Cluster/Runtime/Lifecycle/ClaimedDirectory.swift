import Lifecycle
import WriteAheadLog

/// A data directory that is locked, may be started, and belongs to this member.
struct ClaimedDirectory {
    let directory: DataDirectory
    let logDirectory: String
    let start: Lifecycle.Start
    let identity: Identity
    /// Whether the directory belonged to this member before this start.
    let isRestart: Bool
    let isRestored: Bool
    let formation: OwnFormation

    init(_ options: ServerOptions, _ report: Reporter) throws {
        let repairs: Bool = options.canRestart
        if repairs, !options.forcesNewCluster { OutvotedStore.saveBackupIfMarked(options, report) }
        directory = try DataDirectory.open(
            options.dataDirectory,
            correcting: repairs ? [DataDirectory.identityName, FirstMembers.fileName] : [])
        for file: String in directory.correctedFiles {
            report(
                .warning, "corrected a damaged byte in \(file, as: "file") from its checksum. Check the disk")
        }
        start = Lifecycle.start(
            on: try LifecycleFiles.state(of: directory.path), isForced: options.forcesNewCluster)
        if case .refuse(let reason) = start {
            throw ServerError(.foreignDirectory, reason.message(directory: directory.path))
        }
        isRestart = directory.identity != nil
        logDirectory = options.logDirectory ?? directory.path(of: "log")
        let found = try DirectoryInventory(directory, logDirectory: logDirectory)
        try found.judge()
        ScratchStore.remove(from: directory.path)

        let path: String = directory.path(of: FirstMembers.fileName)
        let first: FirstMembers? = try directory.read(FirstMembers.fileName).map {
            try FirstMembers(decoding: $0, path: path)
        }
        isRestored = first?.origin != nil
        identity = try Identity.settled(options, owner: directory.identity, first: first)
        report.names.use(identity.members)
        for notice: String in identity.notices { report(.warning, LogLine(notice)) }
        if !isRestart { try LifecycleFiles.removeMarks(from: directory) }
        if !isRestart || first == nil && identity.notices.isEmpty {
            // It comes before the claim, so a directory with an owner always says what that owner was told.
            let told = FirstMembers(isJoining: identity.isJoining, members: identity.members)
            try directory.replace(FirstMembers.fileName, with: told.encoded())
        }
        formation = try Self.claim(directory, identity, found)
        // There is nothing to force yet, and the flag must not take effect at the next start.
        if options.forcesNewCluster, formation.known == nil {
            try LifecycleFiles.recordForcing("at the first start", in: directory)
        }
    }

    /// Makes the directory this member's and names its disk, before any other server is told of either.
    private static func claim(_ directory: DataDirectory, _ identity: Identity, _ found: DirectoryInventory)
        throws -> OwnFormation
    {
        let disk = UInt64.random(in: 1 ... .max)
        try directory.claim(
            .init(clusterID: identity.clusterID, memberID: identity.memberID.rawValue, disk: disk))
        if !found.hasTakenPartUnnamed, directory.identity?.isOfFirstFormat == true {
            try directory.name(disk: disk)
        }
        return OwnFormation(recordedIn: directory, found)
    }
}
