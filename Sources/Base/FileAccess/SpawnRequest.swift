import Glibc

/// Describes a child process and starts it with posix_spawn(3). The child inherits whatever is not set here.
package struct SpawnRequest {
    /// A step that the child takes before it runs the program.
    package enum FileAction {
        case changeDirectory(String)
        /// A file that this creates has the mode 0600.
        case open(String, flags: Int32, as: Int32)
        case duplicate(Int32, as: Int32)
        /// NIO's sockets and LMDB's data file are not opened with O_CLOEXEC. A script that inherited them could read
        /// the store, and would keep closed connections and listeners open.
        case closeAll(above: Int32)
    }

    package struct Failure: Error {
        /// An error number, such as `ENOENT`.
        package let code: Int32
        /// Whether `FileAction.closeAll` is what failed.
        package var isFromClosing: Bool = false

        package var reason: String { String(cString: strerror(code)) }
    }

    private typealias Actions = UnsafeMutablePointer<posix_spawn_file_actions_t>
    private typealias AddChangeDirectory = @convention(c) (Actions, UnsafePointer<CChar>) -> Int32
    private typealias AddCloseFrom = @convention(c) (Actions, Int32) -> Int32

    private let arguments: [String]
    private let executable: String?
    /// Entries of the form NAME=VALUE, which replace the whole environment.
    package var environment: [String]?
    /// They run in this order.
    package var fileActions: [FileAction] = []
    package var unblocksSignals: Bool = false
    /// Whether the child has the default action for SIGPIPE even if this process ignores the signal.
    package var resetsSIGPIPE: Bool = false
    /// Whether the child starts a new process group, which then has the child's ID.
    package var leadsGroup: Bool = false

    /// - Parameter executable: The program's path. Without it, the first argument is looked up in PATH.
    package init(_ arguments: [String], executable: String? = nil) {
        (self.arguments, self.executable) = (arguments, executable)
    }

    package func start() throws(Failure) -> pid_t {
        var actions = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&actions)
        defer { posix_spawn_file_actions_destroy(&actions) }
        for action in fileActions { try Self.add(action, to: &actions) }
        var attributes = posix_spawnattr_t()
        posix_spawnattr_init(&attributes)
        defer { posix_spawnattr_destroy(&attributes) }
        configure(&attributes)
        let argv: [UnsafeMutablePointer<CChar>?] = arguments.map { strdup($0) } + [nil]
        let envp: [UnsafeMutablePointer<CChar>?] = (environment ?? []).map { strdup($0) } + [nil]
        defer { for string in argv + envp { free(string) } }
        var id: pid_t = 0
        let code: Int32 = envp.withUnsafeBufferPointer { own in
            let variables = environment == nil ? UnsafePointer(environ) : own.baseAddress
            if let executable { return posix_spawn(&id, executable, &actions, &attributes, argv, variables) }
            return posix_spawnp(&id, arguments[0], &actions, &attributes, argv, variables)
        }
        guard code == 0 else { throw Failure(code: code) }
        return id
    }

    private func configure(_ attributes: inout posix_spawnattr_t) {
        var signals = sigset_t()
        sigemptyset(&signals)
        posix_spawnattr_setsigmask(&attributes, &signals)
        sigaddset(&signals, SIGPIPE)
        posix_spawnattr_setsigdefault(&attributes, &signals)
        // Each attribute takes effect only with its flag.
        var flags: Int32 = 0
        if unblocksSignals { flags |= POSIX_SPAWN_SETSIGMASK }
        if resetsSIGPIPE { flags |= POSIX_SPAWN_SETSIGDEF }
        if leadsGroup { flags |= POSIX_SPAWN_SETPGROUP }
        posix_spawnattr_setflags(&attributes, Int16(flags))
    }

    /// Two of the functions are GNU extensions (glibc 2.34 has both), which Swift's Glibc module does not declare.
    private static func add(_ action: FileAction, to actions: Actions) throws(Failure) {
        switch action {
        case .changeDirectory(let path):
            let code: Int32 =
                dlsym(nil, "posix_spawn_file_actions_addchdir_np")
                .map { unsafeBitCast($0, to: AddChangeDirectory.self)(actions, path) } ?? ENOSYS
            guard code == 0 else { throw Failure(code: code) }
        case .open(let path, let flags, let descriptor):
            posix_spawn_file_actions_addopen(actions, descriptor, path, flags, 0o600)
        case .duplicate(let source, let descriptor):
            posix_spawn_file_actions_adddup2(actions, source, descriptor)
        case .closeAll(let last):
            let code: Int32 =
                dlsym(nil, "posix_spawn_file_actions_addclosefrom_np")
                .map { unsafeBitCast($0, to: AddCloseFrom.self)(actions, last + 1) } ?? ENOSYS
            guard code == 0 else { throw Failure(code: code, isFromClosing: true) }
        }
    }
}
