import Glibc

/// A mutex with a condition variable, which `Synchronization` lacks.
final class ConditionLock: @unchecked Sendable {
    private let mutex = UnsafeMutablePointer<pthread_mutex_t>.allocate(capacity: 1)
    private let condition = UnsafeMutablePointer<pthread_cond_t>.allocate(capacity: 1)

    init() {
        var attributes = pthread_condattr_t()
        pthread_condattr_init(&attributes)
        pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC)
        pthread_cond_init(condition, &attributes)
        pthread_condattr_destroy(&attributes)
        pthread_mutex_init(mutex, nil)
    }

    deinit {
        pthread_cond_destroy(condition)
        pthread_mutex_destroy(mutex)
        condition.deallocate()
        mutex.deallocate()
    }

    func withLock<Result>(_ body: () -> Result) -> Result {
        pthread_mutex_lock(mutex)
        defer { pthread_mutex_unlock(mutex) }
        return body()
    }

    func wakeAll() { pthread_cond_broadcast(condition) }

    /// Waits until `isMet` holds, and returns false if the deadline comes first. The caller holds the lock.
    @discardableResult
    func wait(until deadline: ContinuousClock.Instant?, for isMet: () -> Bool) -> Bool {
        while !isMet() {
            guard let deadline else {
                pthread_cond_wait(condition, mutex)
                continue
            }
            let rest: Duration = deadline - .now
            guard rest > .zero else { return false }
            var time = timespec()
            clock_gettime(CLOCK_MONOTONIC, &time)
            let nanoseconds: Int = time.tv_nsec + Int(rest.components.attoseconds / 1_000_000_000)
            time.tv_sec += Int(rest.components.seconds) + nanoseconds / 1_000_000_000
            time.tv_nsec = nanoseconds % 1_000_000_000
            pthread_cond_timedwait(condition, mutex, &time)
        }
        return true
    }
}
