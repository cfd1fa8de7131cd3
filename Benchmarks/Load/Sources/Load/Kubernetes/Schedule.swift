/// The times at which the requests of an open loop are due. They do not depend on any response.
struct Schedule {
    private let times: Range<Nanoseconds>
    private let interval: Double
    private(set) var taken = 0

    /// A schedule without requests.
    init() { self.init(0..<0, every: 1) }

    init(_ times: Range<Nanoseconds>, perSecond rate: Int) {
        self.times = times
        interval = 1e9 / Double(rate)
    }

    init(_ times: Range<Nanoseconds>, every interval: Nanoseconds) {
        self.times = times
        self.interval = Double(interval)
    }

    var isFinished: Bool { next >= times.upperBound }

    /// When the next request was due, or nil if it is not due yet.
    func due(at now: Nanoseconds) -> Nanoseconds? { !isFinished && next <= now ? next : nil }

    mutating func advance() { taken += 1 }

    private var next: Nanoseconds { times.lowerBound + Nanoseconds(Double(taken) * interval) }
}

/// A part of the workload that sends requests on a schedule.
protocol RequestSource: AnyObject {
    /// Whether every request has been sent and has received its response.
    var isFinished: Bool { get }

    func start(_ times: Range<Nanoseconds>)
    func sendDueRequests(now: Nanoseconds)
}

/// The server does not keep up with the workload. This is a result of the run, unlike a wrong response.
struct Overload: Error {
    let reason: String
}
