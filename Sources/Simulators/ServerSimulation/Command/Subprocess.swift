import CSimulatedLibc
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
        var actions = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&actions)
        defer { posix_spawn_file_actions_destroy(&actions) }
        posix_spawn_file_actions_addchdir_np(&actions, directory)
        if let log {
            posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDWR, 0)
            posix_spawn_file_actions_addopen(
                &actions, STDOUT_FILENO, log, O_WRONLY | O_CREAT | O_APPEND, 0o600)
            posix_spawn_file_actions_adddup2(&actions, STDOUT_FILENO, STDERR_FILENO)
        }
        for (own, child) in descriptors { posix_spawn_file_actions_adddup2(&actions, own, child) }
        // An inherited descriptor would change the numbers of all that the child opens.
        posix_spawn_file_actions_addclosefrom_np(
            &actions, (descriptors.map(\.child).max() ?? STDERR_FILENO) + 1)
        let words: [UnsafeMutablePointer<CChar>?] = arguments.map { strdup($0) } + [nil]
        let variables: [UnsafeMutablePointer<CChar>?] = environment.map { strdup($0) } + [nil]
        defer { for string in words + variables { free(string) } }
        var id: pid_t = 0
        let error: Int32 = posix_spawn(&id, arguments[0], &actions, nil, words, variables)
        guard error == 0 else {
            throw OptionError("cannot start \(arguments[0]): \(String(cString: strerror(error)))")
        }
        return id
    }
}
