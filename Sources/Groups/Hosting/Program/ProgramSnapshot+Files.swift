import Automata
import FileAccess
import Glibc

/// A snapshot as a directory:
///
///     NAME.state       what the process handed in, as it is
///     NAME.messages    what was on its way to it: for each the sender's name and the payload, with their lengths in front
///                      (8 bytes, the most significant first), after their number
extension ProgramSnapshot {
    private static let (stateEnding, messagesEnding) = (".state", ".messages")

    /// Writes it beside a snapshot that has that name, and then in its place, so that there is one or the other at any time.
    /// Throws `ProgramError` with what the system says, or where the directory holds something else.
    public func write(to directory: String) throws(ProgramError) {
        let directory = Self.named(directory)
        let isThere = SystemFile.exists(directory)
        if isThere, let other = try Self.names(in: directory).first(where: { !Self.isOurs($0) }) {
            throw ProgramError(.unreadable, "\(directory) contains \(other), which is not part of a snapshot")
        }
        let new = directory + ".new"
        Self.remove(new)
        guard mkdir(new, 0o755) == 0 else { throw Self.failure("create", new) }
        for process in processes {
            guard Self.isFileName(process.name) else {
                throw ProgramError(
                    .unreadable, "the process name \"\(process.name)\" is not a valid file name")
            }
            var form = ByteForm()
            form.append(process.messages) {
                $0.append(Payload($1.sender))
                $0.append($1.payload)
            }
            try Self.write(process.state.bytes, to: "\(new)/\(process.name)\(Self.stateEnding)")
            try Self.write(form.bytes, to: "\(new)/\(process.name)\(Self.messagesEnding)")
        }
        try Self.synchronize(new)
        let old = directory + ".old"
        if isThere {
            Self.remove(old)
            guard rename(directory, old) == 0 else { throw Self.failure("rename", directory) }
        }
        guard rename(new, directory) == 0 else { throw Self.failure("rename", new) }
        do { try LocalFile.synchronizeDirectory(LocalFile.parent(of: directory)) } catch {
            throw ProgramError(error)
        }
        Self.remove(old)
    }

    /// Throws `ProgramError` where there is no whole snapshot.
    public init(contentsOf directory: String) throws(ProgramError) {
        let directory = Self.named(directory)
        // A process that ended between two names has left the one before.
        let found = SystemFile.exists(directory) ? directory : directory + ".old"
        var processes: [Process] = []
        for file in try Self.names(in: found) where file.hasSuffix(Self.stateEnding) {
            let name = String(file.dropLast(Self.stateEnding.count))
            let messages = "\(found)/\(name)\(Self.messagesEnding)"
            let read = Payload(try Self.read(messages)).read { reader in
                let messages = try reader.list {
                    let sender = try $0.payload()
                    return Message(sender: "\(sender)", payload: try $0.payload())
                }
                try reader.end()
                return messages
            }
            guard let read else { throw ProgramError(.unreadable, "\(messages) is not a valid message file") }
            processes.append(
                Process(name: name, state: Payload(try Self.read("\(found)/\(file)")), messages: read))
        }
        guard !processes.isEmpty else {
            throw ProgramError(.unreadable, "\(found) does not contain a snapshot")
        }
        self.init(processes: processes)
        try checkSenders()
    }

    // MARK: Files

    static func isFileName(_ name: String) -> Bool {
        !name.isEmpty && name.utf8.count <= 255 - messagesEnding.count && !name.hasPrefix(".")
            && !name.utf8.contains { $0 == 0 || $0 == UInt8(ascii: "/") }
    }

    static func setAside(_ directory: String) throws(ProgramError) {
        guard rename(directory, directory + ".damaged") == 0 else { throw failure("rename", directory) }
    }

    /// Other names stand beside it, and not in it.
    private static func named(_ directory: String) -> String {
        var name = directory[...]
        while name.count > 1, name.last == "/" { name.removeLast() }
        return String(name)
    }

    private static func isOurs(_ name: String) -> Bool {
        name.hasSuffix(stateEnding) || name.hasSuffix(messagesEnding)
    }

    private static func failure(_ call: String, _ path: String) -> ProgramError {
        ProgramError(FileFailure(call, path))
    }

    static func names(in directory: String) throws(ProgramError) -> [String] {
        do { return try LocalFile.names(in: directory) } catch { throw ProgramError(error) }
    }

    static func remove(_ directory: String) {
        for name in (try? names(in: directory)) ?? [] where isOurs(name) { unlink("\(directory)/\(name)") }
        rmdir(directory)
    }

    private static func write(_ bytes: [UInt8], to path: String) throws(ProgramError) {
        do { try LocalFile.write(bytes, to: path, mode: 0o644) } catch { throw ProgramError(error) }
    }

    private static func synchronize(_ directory: String) throws(ProgramError) {
        do { try LocalFile.synchronizeDirectory(directory) } catch { throw ProgramError(error) }
    }

    private static func read(_ path: String) throws(ProgramError) -> [UInt8] {
        do { return try LocalFile.read(path) } catch { throw ProgramError(error) }
    }
}

extension ProgramError {
    fileprivate init(_ failure: FileFailure) { self.init(.unreadable, failure.callAndReason) }
}
