import Automata
import Replica
import WriteAheadLog

/// Looks at what is in a member's directories before anything of it is believed or made.
struct DirectoryInventory {
    let inventory: Inventory
    private let directory: DataDirectory
    private let logDirectory: String

    init(_ directory: DataDirectory, logDirectory: String) throws {
        self.directory = directory
        self.logDirectory = logDirectory
        let identity = directory.identity
        let hasLog = try WriteAheadLog.isPresent(in: logDirectory)
        let hasStore = StoreFolders.arePresent(in: directory)
        // In a directory of the first format the identity was followed by all the rest at once.
        let isFormed = identity.map { $0.formation != nil || $0.isOfFirstFormat && (hasLog || hasStore) }
        inventory = Inventory(
            hasIdentity: identity != nil, isFormed: isFormed ?? false, hasLog: hasLog, hasStore: hasStore)
    }

    /// Throws what is missing, where it should be, and what can be done.
    func judge() throws {
        switch inventory.loss {
        case nil: break
        case .identity:
            let found = inventory.hasLog ? "a WAL in \(logDirectory)" : "a store in \(directory.path)"
            throw ServerError(
                .damaged,
                """
                found \(found), but the file "identity" is missing from \(directory.path). If the data \
                directory is on a separate volume, check that it is mounted. If the file was lost, restore \
                it unchanged. For a new member, use an empty data directory
                """
                    + (inventory.hasLog ? " and an empty --wal-dir" : ""))
        case .log:
            throw ServerError(
                .damaged,
                """
                the WAL of \(directory.identity!) is missing: \(logDirectory) contains no segments. Check \
                that the volume is mounted and that --wal-dir and --data-dir have not changed. The member \
                cannot vote safely without its WAL. If the WAL is lost, move the data directory aside and start \
                the member empty. See "Recover a member that lost its disk" in docs/operations/membership.md
                """)
        }
    }

    /// Whether the directory was made before disks had names, and the member has taken part since.
    var hasTakenPartUnnamed: Bool { directory.identity?.isOfFirstFormat == true && inventory.isFormed }
}
