import ArgumentParser
import ChubbyProtocol
import CommandSupport
import FileAccess
import SynodClient

/// `synod chubby mirror`: keeps a small tree the same as one in another cell, driven by events (Burrows 2006, section 2.12).
struct MirrorVerb: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "mirror", abstract: "Keep a copy of a directory up to date.",
        usage: "synod chubby mirror [<options>] <source> <copy>",
        discussion:
            """
            Copies names and contents, usually to another cell, but not locks or ACLs. Nodes that \
            are not in the source are deleted from the copy.
            """
    )

    @OptionGroup var options: CellOptions
    @Flag(help: "Exit after the first complete pass.") var once = false
    @Argument(help: "Directory to copy from.") var source: String
    @Argument(help: "Directory to copy to. It is created if it does not exist.") var copy: String

    func run() throws {
        if !once { StandardStreams.useQueues() }
        try CellOptions.interruptible("chubby mirror") { [self] in
            var hasCopied = false
            while true {
                do { return try await session(hasCopied: &hasCopied) } catch let error as ClientError
                    where hasCopied && [.expired, .unavailable].contains(error.code)
                {
                    writeAll("synod chubby mirror: \(error.message); reconnecting\n", to: 2)
                }
            }
        }
    }

    private func session(hasCopied: inout Bool) async throws {
        let (from, to) = (try await options.connect(for: source), try await options.connect(for: copy))
        do {
            let tree = try TreeMirror(source, in: from, to: copy, in: to)
            try await tree.compare()
            if !hasCopied { writeAll("\(copy) is in sync with \(source)\n", to: 1) }
            hasCopied = true
            if !once { for await _ in tree.changes { try await tree.compare() } }
            for cell in [from, to] { await cell.close() }
        } catch {
            for cell in [from, to] { await cell.close() }
            throw error
        }
    }
}

private actor TreeMirror {
    /// Something in the source may have changed.
    nonisolated let changes: AsyncStream<Void>
    private let tell: AsyncStream<Void>.Continuation
    private let from: Cell
    private let to: Cell
    private let source: String
    private let copy: String
    private var directories: [String: Handle] = [:]

    init(_ source: String, in from: Cell, to copy: String, in to: Cell) throws {
        (self.from, self.to) = (from, to)
        self.source = try CellPath.split(source).path.name(in: from.name)
        self.copy = try CellPath.split(copy).path.name(in: to.name)
        let (a, b) = (self.source + "/", self.copy + "/")
        guard from.name != to.name || !a.hasPrefix(b) && !b.hasPrefix(a) else {
            throw ClientError(
                .invalid,
                "\(source) and \(copy) overlap; use separate directories, or cells with different names")
        }
        guard try CellPath.split(copy).path != .root else {
            throw ClientError(
                .invalid, "cannot mirror into the root of a cell; use a directory below \(copy)")
        }
        (changes, tell) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1))
    }

    /// What has not changed comes from the two caches.
    func compare() async throws {
        _ = try await listened(source).children()
        try await to.makeDirectories(copy)
        try await compare(below: "")
    }

    private func compare(below path: String) async throws {
        let (original, wanted): (Stat, [Child])
        do {
            let directory: Handle = try await listened(source + path)
            (original, wanted) = (try await directory.stat(), try await directory.children())
        } catch let error as ClientError
            where !path.isEmpty && [.notFound, .invalidHandle].contains(error.code)
        {
            // It has just been deleted, and an event of its parent follows.
            directories[source + path] = nil
            tell.yield()
            return
        }
        let target: Handle = try await to.open(copy + path)
        let (copied, present): (Stat, [Child]) = (try await target.stat(), try await target.children())
        try checkProtection(of: path, original, by: copied)
        for child in present where !wanted.contains(where: { $0.isNamed(as: child) }) {
            try await to.deleteTree("\(copy)\(path)/\(child.name)")
        }
        for child in wanted {
            let (name, own) = ("\(path)/\(child.name)", present.first { $0.isNamed(as: child) }?.stat)
            // A new node inherits the ACLs of its directory.
            try checkProtection(of: name, child.stat, by: own ?? copied)
            if child.stat.isDirectory {
                if own == nil { _ = try await to.open(copy + name, for: [], creating: .directory()) }
                try await compare(below: name)
            } else if child.stat.isConcealed || own?.checksum != child.stat.checksum
                || own?.length != child.stat.length,
                let file = try await from.read(source + name)
            {
                try await to.write(copy + name, file.contents)
            }
        }
    }

    /// ACL names mean nothing in another cell, so the mirror cannot copy them. It refuses to publish what they protect.
    private func checkProtection(of path: String, _ original: Stat, by copied: Stat) throws {
        guard !original.access.read.isEmpty, copied.access.read.isEmpty else { return }
        throw ClientError(
            .denied,
            "cannot mirror \(source)\(path): it has a read ACL, and everyone could read \(copy)\(path); "
                + "set a read ACL on the copy, or on its directory if it does not exist yet")
    }

    private func listened(_ path: String) async throws -> Handle {
        if let handle = directories[path] { return handle }
        let handle = try await from.open(path, events: .children)
        directories[path] = handle
        Task { [events = handle.events, known = ObjectIdentifier(handle)] in
            for await _ in events { tell.yield() }
            if directories[path].map(ObjectIdentifier.init) == known { directories[path] = nil }
            tell.yield()
        }
        return handle
    }
}

extension Child {
    fileprivate func isNamed(as other: Child) -> Bool {
        name.utf8.elementsEqual(other.name.utf8) && stat.isDirectory == other.stat.isDirectory
    }
}

extension Cell {
    func makeDirectories(_ path: String) async throws {
        let (cell, last) = try CellPath.split(path)
        for directory in sequence(first: last, next: \.parent).reversed() {
            let name = directory.name(in: cell)
            guard try await open(name, for: [], creating: .directory()).stat().isDirectory else {
                throw ClientError(.alreadyExists, "cannot create the directory \(name): it is a file")
            }
        }
    }

    func deleteTree(_ path: String) async throws {
        guard ![.root, .accessLists].contains(try CellPath.split(path).path) else {
            throw ClientError(.invalid, "\(path) cannot be deleted")
        }
        let node = try await open(path, for: [.read, .write])
        if try await node.stat().isDirectory {
            for child in try await node.children() { try await deleteTree("\(node.path)/\(child.name)") }
        }
        try await node.delete()
    }
}
