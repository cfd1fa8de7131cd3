import Glibc
import Synchronization
import SynodClient

/// Contends for locks with `EtcdClient.withLock`, or with `Cell.withLock` if its argument is `cell`.
///
/// `locks/program.py` describes the input and the output. The application believes that it holds its lock until the
/// body is canceled.
@main
enum LockContenders {
    /// Keeps the lines in the order of their times.
    static let output = Mutex(())

    static func main() {
        let usesCell: Bool = CommandLine.arguments.last == "cell"
        var contenders: [String: Task<Void, Never>] = [:]
        while let line: String = readLine() {
            let words: [String] = line.split(separator: " ").map(String.init)
            if words.count == 5, words[0] == "start", let seconds = Int(words[4]) {
                let contender = Contender(
                    number: words[1], lock: words[2],
                    endpoints: words[3].split(separator: ",").map(String.init), ttl: .seconds(seconds))
                contenders[words[1]] = Task.detached { await contender.run(usesCell: usesCell) }
            } else if words.count == 2, words[0] == "stop" {
                report(words[1], "stopped")
                contenders.removeValue(forKey: words[1])?.cancel()
            } else {
                fatalError("unknown command: \(line)")
            }
        }
    }

    static func report(_ number: String, _ event: String) {
        output.withLock { _ in
            var now = timespec()
            clock_gettime(CLOCK_MONOTONIC, &now)
            let line = "\(number) \(event) \(now.tv_sec * 1_000_000_000 + now.tv_nsec)\n"
            _ = write(STDOUT_FILENO, line, line.utf8.count)
        }
    }
}
