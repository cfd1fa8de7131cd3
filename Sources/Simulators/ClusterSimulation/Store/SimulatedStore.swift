import Automata
import Coordination
import LayeredStore
import Paxos
import Simulation

/// A store of a simulated member: production's layers over a simulated data file. `store/7` is the seventh that was put in
/// place, `store/new-3` one in the making. A restart finds the latest in place, at its point, and removes all others.
struct SimulatedStore {
    static let directory = "store"

    let layers: LayeredStore
    let file: SimulatedDataFile
    private let files: SimulatedFiles

    private init(_ file: SimulatedDataFile, on files: SimulatedFiles, _ plan: KeeperPlan) {
        (self.file, self.files) = (file, files)
        var options = LayeredStore.Options()
        options.pieceRows = plan.pieceRows
        options.memoryBytes = plan.memoryBytes
        layers = LayeredStore(file, at: file.holdLatest(), options: options)
    }

    /// An empty one, of which there is nothing on the disk before its first point.
    init(on files: SimulatedFiles, _ plan: KeeperPlan) {
        self.init(SimulatedDataFile(files, path: "\(Self.directory)/1"), on: files, plan)
    }

    /// What a restart finds.
    static func found(on files: SimulatedFiles, _ plan: KeeperPlan) throws -> SimulatedStore? {
        do {
            try files.makeDirectory(directory)
            let names = try files.names(in: directory)
            let latest = names.compactMap { UInt64($0) }.max().map { "\($0)" }
            let found = try latest.flatMap { try SimulatedDataFile.open(files, path: "\(directory)/\($0)") }
            // Whoever made it may have ended before its name was durable.
            if found != nil { try files.synchronizeDirectory(directory) }
            for name in names where found == nil || name != latest {
                try files.remove("\(directory)/\(name)")
            }
            // A damaged file that came back after a power failure would pass for newer than the next store.
            if found == nil, latest != nil { try files.synchronizeDirectory(directory) }
            return found.map { SimulatedStore($0, on: files, plan) }
        } catch let error as FileError {
            throw StoreError(.failed, error.message)
        }
    }

    /// Whether something was ever made a point there.
    static func isPresent(on files: SimulatedFiles) -> Bool {
        files.paths.contains { path in
            path.hasPrefix(directory + "/")
                && files.bytes(of: path)!.prefix(2 * SimulatedFiles.sectorBytes).contains { $0 != 0 }
        }
    }

    /// An empty one beside that in use.
    init(new number: UInt64, on files: SimulatedFiles, _ plan: KeeperPlan) throws {
        let path = "\(Self.directory)/new-\(number)"
        self.init(SimulatedDataFile(files, path: path), on: files, plan)
        try file.create()
    }

    /// Throws where a restart finds the one before.
    func moveIntoPlace() throws {
        let placed = files.paths.filter { $0.hasPrefix(Self.directory + "/") }
            .compactMap { UInt64($0.dropFirst(Self.directory.count + 1)) }
        try file.move(to: "\(Self.directory)/\((placed.max() ?? 0) + 1)")
        // What cannot be removed now is when the process starts.
        for number in placed { try? files.remove("\(Self.directory)/\(number)") }
    }

    func discard() { try? files.remove(file.path) }

    /// The disk has room for so many bytes more than there are; nil: for any number.
    func leave(_ bytes: Int?) { file.capacity = bytes.map { layers.size.inUse + $0 } }

    /// Up to where a restart finds everything.
    func durableSlot() throws -> Slot { Slot(try AppliedState.slot(in: try layers.openPoint())) }
}
