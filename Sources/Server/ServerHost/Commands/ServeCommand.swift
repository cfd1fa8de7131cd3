import CommandSupport
import FileAccess
import Glibc
import Runtime
import ServerConfiguration
import WriteAheadLog

/// `synod serve`, or `etcd`: from a command line to a running server and its clean end.
package struct ServeCommand: Sendable {
    let personality: Personality

    package init(personality: Personality) { self.personality = personality }

    /// Does not return. Exit codes: 0 after a signal, 1 when the server cannot run, 2 when the command line
    /// cannot be read.
    package func run(_ arguments: [String]) -> Never {
        if arguments.first == "help", personality == .synod { run(["--help"]) }
        if personality == .etcd, let proxy = arguments.first, ["gateway", "grpc-proxy"].contains(proxy) {
            fail(
                UsageError(
                    message: "\(proxy) is not supported; run it from an etcd binary in front of this server"))
        }
        // Anything that asks for help or the version is answered without looking at the rest.
        for argument in arguments {
            switch argument {
            case "-h", "-help", "--help":
                print(
                    FlagHelp.usage(command: personality.command, prefix: personality.environmentPrefix),
                    terminator: "")
                exit(0)
            case "-version", "--version", "-version=true", "--version=true":
                print(personality.version)
                exit(0)
            default: continue
            }
        }
        do throws(UsageError) { try start(arguments) } catch { fail(error) }
    }

    /// Runs a server until it ends, and the process with it.
    ///
    /// - Parameters:
    ///   - beneath: what holds where neither the arguments nor the environment say otherwise.
    ///   - complete: adds what no flag says.
    func start(
        _ arguments: [String], beneath: [String: String] = [:],
        complete: (inout ServeSettings) -> Void = { _ in }
    ) throws(UsageError) -> Never {
        let values = try FlagValues(
            arguments: arguments, environment: ProcessInput.environment,
            prefix: personality.environmentPrefix,
            beneath: beneath, read: ProcessInput.contents)
        var settings = try ServeSettings(values, personality: personality, hasData: DataDirectory.isClaimed)
        complete(&settings)
        try MisplacedData.refuse(near: settings.server.dataDirectory)
        try MisplacedData.refuseForcingWithoutData(settings.server)
        if !BuildProfile.isOptimized { settings.notices.append(BuildProfile.notice) }
        // libdispatch looks its threads up in /proc, and traps if it does not find one.
        if !ProcessTable.isOfThisNamespace {
            settings.notices.append(
                "/proc is missing or belongs to another PID namespace, which can make Swift's runtime end this process with "
                    + "SIGILL; mount /proc, for example with unshare --mount-proc")
        }
        var output = try Log(settings.logOutputs, form: settings.logForm)
        output.frontends = settings.frontends
        let log = Reporter(from: settings.server.logThreshold, log: output.write)
        try settings.takeCertificateRules(values) { log(.warning, LogLine($0)) }
        StandardStreams.useQueues()
        OutputQueue.sendWarnings { log(.warning, LogLine($0)) }
        let process = ServerProcess(settings: settings, personality: personality, log: log, output: output)
        exit(process.run())
    }

    func fail(_ error: UsageError) -> Never {
        writeAll("\(personality.command): \(error.message)\n", to: 2)
        exit(error.exitCode)
    }

}
