import Testing

@testable import Coordination

@Suite("Paths of the tree, and where their nodes stand in the store") struct TreePathTests {
    @Test(
        "the key in temporary memory has a zero byte in place of the last slash",
        arguments: [0, 1, 1000])
    func temporaryKey(depth: Int) {
        let parent = String(repeating: "/a", count: depth)
        let key = TreePath.withKey(of: Array("\(parent)/name".utf8)) { [UInt8]($0) }
        #expect(key == Array("\(parent)\0name".utf8))
    }

    @Test(
        "what ZooKeeper takes for a path",
        arguments: [
            "/", "/a", "/a/b", "/...", "/a..", "/..a/.b", "/a b", "/a.", "/ä/字", "/~", "/a/b:1@c;d=\\",
        ])
    func valid(path: String) { #expect(TreePath.isValid(bytes(path))) }

    @Test(
        "what it does not",
        arguments: [
            "", "a", "a/b", "//", "/a/", "//a", "/a//b", "/.", "/..", "/./a", "/a/..", "/a/../b", "/\0",
            "/a\u{1F}",
            "/\u{7F}", "/\u{9F}", "/\u{E000}", "/\u{F8FF}", "/\u{FFF0}", "/\u{FFFD}", "/\u{1F600}",
        ])
    func invalid(path: String) { #expect(!TreePath.isValid(bytes(path))) }

    @Test("what is no UTF-8 is no path, nor is a surrogate as Java writes it")
    func encoding() {
        #expect(!TreePath.isValid(bytes("/a") + [0xFF]))
        #expect(!TreePath.isValid(bytes("/a") + [0xC3]))
        #expect(!TreePath.isValid(bytes("/") + [0xED, 0xA0, 0x80]))
        #expect(!TreePath.isValid(bytes("/") + [0xC0, 0xAF]))
        #expect(TreePath.isValid(bytes("/\u{A0}\u{D7FF}\u{F900}\u{FFEF}")))
    }

    @Test("parent, name, and what lies within what")
    func relations() {
        #expect(text(TreePath.parent(of: bytes("/a/b/c"))) == "/a/b")
        #expect(TreePath.parent(of: bytes("/a")) == TreePath.root)
        #expect(TreePath.parent(of: TreePath.root) == TreePath.root)
        #expect(text([UInt8](TreePath.name(of: bytes("/a/bc")))) == "bc")
        let within = [("/a", "/a"), ("/a/b/c", "/a"), ("/a", "/"), ("/", "/")]
        for (path, ancestor) in within { #expect(TreePath.isWithin(bytes(path), bytes(ancestor))) }
        for (path, ancestor) in [("/ab", "/a"), ("/", "/a"), ("/b/a", "/a")] {
            #expect(!TreePath.isWithin(bytes(path), bytes(ancestor)))
        }
    }

    /// Names with the characters that sort around a slash and a zero.
    @Test("children stand together, and descendants in their ranges, whatever the names are")
    func ranges() {
        let names = ["!", "a", "a!", "a.b", "a0", "a~", "ä", "zookeeper"]
        var paths = names.map { "/" + $0 }
        for _ in 0..<2 { paths += paths.flatMap { path in names.map { path + "/" + $0 } } }
        let keys = Set(paths).map { (path: $0, key: TreePath.key(of: bytes($0))) }
        #expect(Set(keys.map(\.key)).count == keys.count)
        for ancestor in ["/", "/a", "/a!", "/a/a", "/ä", "/a.b/a0", "/zookeeper"] {
            let path = bytes(ancestor)
            let prefix = TreePath.childPrefix(of: path)
            let ranges = TreePath.descendantRanges(of: path)
            for (other, key) in keys {
                let isBelow = other != ancestor && TreePath.isWithin(bytes(other), path)
                #expect(
                    ranges.filter { $0.contains(key) }.count == (isBelow ? 1 : 0), "\(other) of \(ancestor)")
                let isChild = TreePath.parent(of: bytes(other)) == path
                #expect(key.starts(with: prefix) == isChild, "\(other) of \(ancestor)")
            }
        }
    }

    @Test("a new tree has ZooKeeper's own nodes, and nothing of it is stored")
    func builtIn() throws {
        let space = try SpaceHarness()
        let tree = TreeReader.self
        try space.store.read { store in
            let reader = tree.init(store)
            let root = try #require(try reader.node(at: TreePath.root))
            #expect(root.stat.childCount == 1 && root.stat.childVersion == -1 && root.data == [])
            let system = try #require(try reader.node(at: bytes("/zookeeper"))).stat
            #expect(system.childCount == 2 && system.childVersion == -2 && system.createRevision == 0)
            let configuration = try #require(try reader.node(at: bytes("/zookeeper/config")))
            #expect(configuration.access == [AccessEntry(.read, .anyone)])
            #expect(configuration.stat.version == 0 && configuration.stat.accessVersion == -1)
            #expect(try reader.descendantCount(of: TreePath.root) == 3)
            #expect(try reader.descendantCount(of: bytes("/zookeeper")) == 2)
            #expect(try reader.totals() == (nodes: 4, ephemerals: 0, dataBytes: 0))
            #expect(try reader.revision() == 0)
        }
        #expect(try space.dump().isEmpty)
    }

    @Test("one of them that a client has changed is listed and counted once")
    func changedBuiltIn() throws {
        let tree = try TreeHarness()
        try tree.set("/zookeeper", "x")
        try tree.set("/", "y")
        try tree.create("/a")
        try tree.create("/zz")
        #expect(try tree.children("/") == ["a", "zookeeper", "zz"])
        #expect(try tree.children("/zookeeper") == ["config", "quota"])
        #expect(try tree.read { try $0.descendantCount(of: TreePath.root) } == 5)
        #expect(try tree.stat("/").childCount == 3)
        #expect(try tree.stat("/").childVersion == 1)
        #expect(try tree.stat("/zookeeper").dataCount == 1)
        for path in ["/", "/zookeeper", "/zookeeper/quota", "/zookeeper/config"] {
            #expect(throws: TreeRefusal.badArguments) { try tree.delete(path) }
        }
    }
}
