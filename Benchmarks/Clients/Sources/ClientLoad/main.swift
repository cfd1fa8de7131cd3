// ClientLoad LOAD ENDPOINTS WORKERS COUNT BYTES
//
// Puts a load on a server by SynodClient, and prints the seconds and the CPU seconds of the measured part and the median of its
// operations in seconds. go/main.go does the same for `put` and `watch` with etcd's client for Go.

import Glibc
import SynodClient

struct Load: Sendable {
    let endpoints: [String]
    let workers: Int
    let count: Int
    let value: [UInt8]

    private static var cpuSeconds: Double {
        var time = timespec()
        clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time)
        return Double(time.tv_sec) + Double(time.tv_nsec) / 1e9
    }

    /// Each worker runs its share of the operations, one after the other.
    private func measure(
        workers: Int, _ operation: @escaping @Sendable (_ worker: Int) async throws -> Duration?
    ) async throws {
        let (began, cpu) = (ContinuousClock.now, Self.cpuSeconds)
        let times = try await withThrowingTaskGroup(of: [Duration].self) { group in
            for worker in 0..<workers {
                group.addTask {
                    var times: [Duration] = []
                    for _ in 0..<count / workers {
                        let start = ContinuousClock.now
                        times.append(try await operation(worker) ?? ContinuousClock.now - start)
                    }
                    return times
                }
            }
            return try await group.reduce([], +).sorted()
        }
        print(
            (ContinuousClock.now - began) / .seconds(1), Self.cpuSeconds - cpu,
            times[times.count / 2] / .seconds(1))
    }

    func put() async throws {
        let client = try EtcdClient(endpoints: endpoints)
        try await client.put("bench/0", value)
        try await measure(workers: workers) { worker in
            try await client.put("bench/\(worker)", value)
            return nil
        }
    }

    /// Another process writes, once this one has said that it watches.
    func watch() async throws {
        let client = try EtcdClient(endpoints: endpoints)
        let watch = try await client.watch(.prefix("bench/"))
        _ = write(1, "watching\n", 9)
        let (began, cpu) = (ContinuousClock.now, Self.cpuSeconds)
        var left = count
        for try await event in watch {
            precondition(event.entry.value.count == value.count)
            left -= 1
            if left == 0 { break }
        }
        print((ContinuousClock.now - began) / .seconds(1), Self.cpuSeconds - cpu, 0)
    }

    /// Every worker has a session and a file of its own.
    func inCell(_ operation: @escaping @Sendable (Cell, Handle, _ worker: Int) async throws -> Void)
        async throws
    {
        var opened: [(cell: Cell, file: Handle)] = []
        for worker in 0..<workers {
            let cell = try await Cell(endpoints: endpoints)
            opened.append(
                (
                    cell,
                    try await cell.open("/ls/local/w\(worker)", for: [.read, .write], creating: .file(value))
                ))
        }
        try await measure(workers: workers) { [opened] worker in
            try await operation(opened[worker].cell, opened[worker].file, worker)
            return nil
        }
        for (cell, _) in opened { await cell.close() }
    }

    /// Before each write all workers have the file in their caches, each over a connection of its own.
    func writeToCachers() async throws {
        let writer = try await Cell(endpoints: endpoints)
        let file = try await writer.open("/ls/local/cached", for: .write, creating: .file(value))
        var cachers: [Cell] = []
        for _ in 0..<workers { cachers.append(try await Cell(endpoints: endpoints)) }
        try await measure(workers: 1) { [cachers] _ in
            let generation = try await file.stat().contentGeneration
            for cacher in cachers {
                let read = try await cacher.read("/ls/local/cached")
                precondition(read?.stat.contentGeneration == generation)
            }
            return try await ContinuousClock().measure { try await file.write(value) }
        }
        for cell in cachers + [writer] { await cell.close() }
    }

    func run(_ name: String) async throws {
        switch name {
        case "put": try await put()
        case "watch": try await watch()
        case "cachers": try await writeToCachers()
        case "SetContents": try await inCell { _, file, _ in try await file.write(value) }
        case "cached": try await inCell { _, file, _ in _ = try await file.read() }
        case "GetSequencer": try await inCell { _, file, _ in _ = try await file.sequencer() }
        case "Open":
            // A handle with events is never taken from the cache.
            try await inCell { cell, _, worker in
                await (try await cell.open("/ls/local/w\(worker)", events: .contentsModified)).close()
            }
        case "Acquire":
            try await inCell { _, file, _ in
                _ = try await file.acquire()
                try await file.release()
            }
        case "CreateSession": try await inCell { _, _, _ in try await Cell(endpoints: endpoints).close() }
        default: throw ClientError(.invalid, "there is no load \(name)")
        }
    }
}

let words = CommandLine.arguments
guard words.count == 6, let workers = Int(words[3]), let count = Int(words[4]), let bytes = Int(words[5])
else {
    print("usage: ClientLoad LOAD ENDPOINTS WORKERS COUNT BYTES")
    exit(2)
}
try await Load(
    endpoints: [words[2]], workers: workers, count: count, value: Array(repeating: 0x76, count: bytes)
).run(words[1])
