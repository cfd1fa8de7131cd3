import CLMDB
import Glibc

/// Room on the disk behind the end of the data file, set aside while there is some, so that removing and
/// compacting still work when the disk is full: both write new pages before they free old ones.
struct SpaceReserve {
    private let descriptor: Int32
    private var end = 0
    /// The file system cannot set room aside; nothing is known then before a write fails.
    private var isUnsupported = false
    private(set) var isLow = false

    private static let smallest = 1 << 20
    private static let largest = 16 << 20

    init(descriptor: Int32) { self.descriptor = descriptor }

    /// Called when the pages in use end at `used`, and the writes in memory may extend them to `requested`. The space
    /// between the two is reserved as well, because a flush fails at a gap.
    mutating func keep(behind used: Int, growingTo requested: Int = 0) {
        let needed: Int = max(used, requested)
        let wanted = min(Self.largest, max(Self.smallest, needed / 4))
        guard !isUnsupported, end - needed < wanted / 2 || isLow else { return }
        let start = max(end, used)
        // A layer may take less than was set aside for it.
        guard start < needed + wanted else {
            isLow = false
            return
        }
        while clmdb_set_room_aside(descriptor, off_t(start), off_t(needed + wanted - start)) != 0 {
            switch errno {
            case EINTR: continue
            case EOPNOTSUPP, ENOSYS: isUnsupported = true
            default: isLow = true
            }
            return
        }
        end = needed + wanted
        isLow = false
    }

    /// Whether a write that was cut short met a full disk. What it did write lies behind the pages in use.
    mutating func foundNoRoom(behind used: Int) -> Bool {
        var status = stat()
        let written = fstat(descriptor, &status) == 0 ? Int(status.st_size) : 0
        end = min(end, used)
        keep(behind: max(used, written))
        return isLow
    }
}
