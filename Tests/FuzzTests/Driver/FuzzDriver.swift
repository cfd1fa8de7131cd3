import FoundationEssentials
import Glibc

private typealias Arguments = UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>

@_silgen_name("LLVMFuzzerRunDriver")
private func runLibFuzzer(
    _ count: UnsafeMutablePointer<Int32>, _ arguments: UnsafeMutablePointer<Arguments>,
    _ test: @convention(c) (UnsafePointer<UInt8>?, Int) -> Int32
) -> Int32

@_silgen_name("LLVMFuzzerMutate")
private func mutateWithLibFuzzer(_ bytes: UnsafeMutablePointer<UInt8>, _ count: Int, _ capacity: Int) -> Int

/// libFuzzer calls this function for each mutation. One in four comes from `InputMutator`.
@_cdecl("LLVMFuzzerCustomMutator")
public func mutateInput(_ bytes: UnsafeMutablePointer<UInt8>, _ count: Int, _ capacity: Int, _ seed: UInt32)
    -> Int
{
    var mutator = InputMutator(seed: UInt64(seed))
    guard mutator.number(below: 4) == 0 else { return mutateWithLibFuzzer(bytes, count, capacity) }
    var input = Array(UnsafeBufferPointer(start: bytes, count: count))
    mutator.mutate(&input)
    let kept = min(input.count, capacity)
    bytes.update(from: input, count: kept)
    return kept
}

/// The executable `synod-fuzz`, which `scripts/fuzz` runs for each target.
@main enum FuzzDriver {
    private static let usage: String = """
        usage: synod-fuzz list
               synod-fuzz run TARGET CPU-SECONDS CORPUS-DIRECTORY [LIBFUZZER-FLAG...]
               synod-fuzz replay TARGET FILE
        """

    /// The limits for one input. libFuzzer's own timeout counts wall-clock time, so it only catches hangs.
    private static let inputSeconds: Double = 2
    private static let limitFlags: [String] = ["-max_len=4096", "-rss_limit_mb=1024", "-timeout=300"]
    /// A large allocation fails at this limit even if it never becomes resident.
    private static let allocationBytes: rlim_t = 2 << 30

    // libFuzzer's callback takes no context, and runs on the main thread only.
    nonisolated(unsafe) private static var target: FuzzTarget = .json
    nonisolated(unsafe) private static var budgetSeconds: Double = .infinity

    private static var cpuSeconds: Double { Double(clock()) / 1e6 }

    static func main() throws {
        let words = Array(CommandLine.arguments.dropFirst())
        if words == ["list"] { return print(FuzzTarget.all.map(\.name).joined(separator: "\n")) }
        guard words.count >= 3, let named = FuzzTarget.all.first(where: { $0.name == words[1] }) else {
            exitWithUsage()
        }
        target = named
        var limit = rlimit(rlim_cur: allocationBytes, rlim_max: allocationBytes)
        setrlimit(__rlimit_resource_t(RLIMIT_DATA.rawValue), &limit)
        if words[0] == "replay" {
            let isAccepted = test(Array(try Data(contentsOf: URL(filePath: words[2]))))
            return print("The parser \(isAccepted ? "accepts" : "refuses") the input.")
        }
        guard words[0] == "run", words.count >= 4, let seconds = Double(words[2]) else { exitWithUsage() }
        budgetSeconds = seconds
        for (number, seed) in try target.seeds().enumerated() {
            try ScratchDirectory.write(seed, to: "\(words[3])/seed-\(number)")
        }
        fuzz([CommandLine.arguments[0]] + limitFlags + words[3...])
    }

    private static func fuzz(_ words: [String]) {
        var count = Int32(words.count)
        var arguments = Arguments.allocate(capacity: words.count + 1)
        arguments.initialize(from: words.map { strdup($0) } + [nil], count: words.count + 1)
        let status = runLibFuzzer(&count, &arguments) { bytes, count in
            _ = FuzzDriver.test(Array(UnsafeBufferPointer(start: bytes, count: count)))
            // On this signal libFuzzer prints its statistics and exits with status 0.
            if FuzzDriver.cpuSeconds >= FuzzDriver.budgetSeconds { raise(SIGUSR1) }
            return 0
        }
        exit(status)
    }

    private static func test(_ input: [UInt8]) -> Bool {
        let start = cpuSeconds
        do {
            let isAccepted = try target.accepts(input)
            let seconds = cpuSeconds - start
            guard seconds <= inputSeconds else { fatalError("one input took \(seconds) s of CPU time") }
            return isAccepted
        } catch {
            fatalError(error.description)
        }
    }

    private static func exitWithUsage() -> Never {
        print(usage)
        exit(2)
    }
}
