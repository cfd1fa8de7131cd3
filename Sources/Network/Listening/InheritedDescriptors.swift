import Glibc

extension posix_spawn_file_actions_t {
    private typealias AddCloseFrom =
        @convention(c) (UnsafeMutablePointer<posix_spawn_file_actions_t>, Int32) -> Int32

    /// Closes all but the standard streams in the child. Returns 0, or an error number.
    ///
    /// NIO's sockets and LMDB's data file are not opened with O_CLOEXEC. A script that inherited them could read the store,
    /// and would keep closed connections and listeners open.
    package mutating func closeInheritedDescriptors() -> Int32 {
        // This is a GNU extension of glibc 2.34 and later, which Swift's Glibc module does not declare.
        guard let symbol: UnsafeMutableRawPointer = dlsym(nil, "posix_spawn_file_actions_addclosefrom_np")
        else { return ENOSYS }
        return unsafeBitCast(symbol, to: AddCloseFrom.self)(&self, 3)
    }
}
