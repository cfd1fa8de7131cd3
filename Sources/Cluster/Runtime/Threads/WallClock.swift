import Glibc

/// The time of day, for records that people read and for `FormationStamp`. Replication does not depend on it.
enum WallClock {
    static var unixMilliseconds: Int64 {
        var now: timespec = timespec()
        clock_gettime(CLOCK_REALTIME, &now)
        return Int64(now.tv_sec) * 1000 + Int64(now.tv_nsec / 1_000_000)
    }
}
