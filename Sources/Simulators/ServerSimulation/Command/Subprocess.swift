import FileAccess
import Glibc
import TextForms

/// Starts real processes: a run for each seed, and the guests of a run.
enum Subprocess {
    /// Those of the named environment variables that are set, as NAME=VALUE.
    static func inherited(_ names: [String]) -> [String] {
        names.compactMap { name in getenv(name).map { "\(name)=\(String(cString: $0))" } }
    }

    /// - Parameter log: A new file in `directory` that replaces the standard streams.
    static func start(
        _ arguments: [String], environment: [String], in directory: String, log: String? = nil,
        descriptors: [(own: Int32, child: Int32)] = []
    ) throws(OptionError) -> pid_t {
        var request = SpawnRequest(arguments, executable: arguments[0])
        request.environment = environment
        request.fileActions = [.changeDirectory(directory)]
        if let log {
            request.fileActions += [
                .open("/dev/null", flags: O_RDWR, as: STDIN_FILENO),
                .open(log, flags: O_WRONLY | O_CREAT | O_APPEND, as: STDOUT_FILENO),
                .duplicate(STDOUT_FILENO, as: STDERR_FILENO),
            ]
        }
        for (own, child) in descriptors { request.fileActions.append(.duplicate(own, as: child)) }
        // An inherited descriptor would change the numbers of all that the child opens.
        request.fileActions.append(.closeAll(above: descriptors.map(\.child).max() ?? STDERR_FILENO))
        do { return try request.start() } catch {
            throw OptionError("cannot start \(arguments[0]): \(error.reason)")
        }
    }
}
