import ProtobufWire

/// What is known of a node beside its contents. The store has it in the same form as the wire.
package struct CellStat: CodedMessage {
    package var instance: Int64 = 0
    package var contentGeneration: Int64 = 0
    package var lockGeneration: Int64 = 0
    package var accessGeneration: Int64 = 0
    package var checksum: UInt64 = 0
    package var length: UInt64 = 0
    package var isDirectory = false
    package var isEphemeral = false
    package var access = AccessNames()

    package init() {}

    /// FNV-1a, which a client in any language works out in three lines.
    package static func checksum(of contents: [UInt8]) -> UInt64 {
        contents.reduce(0xCBF2_9CE4_8422_2325) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 }
    }

    package mutating func fields(_ coder: inout some FieldCoder) {
        coder.code(1, "instance", &instance)
        coder.code(2, "contentGeneration", &contentGeneration)
        coder.code(3, "lockGeneration", &lockGeneration)
        coder.code(4, "aclGeneration", &accessGeneration)
        coder.code(5, "checksum", &checksum)
        coder.code(6, "length", &length)
        coder.code(7, "directory", &isDirectory)
        coder.code(8, "ephemeral", &isEphemeral)
        coder.code(9, "acl", &access)
    }
}

/// The names of a node's three access lists; an empty one lets everybody.
package struct AccessNames: CodedMessage {
    package var read = ""
    package var write = ""
    package var change = ""

    package init() {}
    package init(read: String, write: String, change: String) {
        (self.read, self.write, self.change) = (read, write, change)
    }

    /// The names of the ACL files that `Open` checks for these rights.
    package func lists(governing rights: HandleRights) -> [String] {
        [rights.reads ? read : "", rights.writes ? write : "", rights.changesAccess ? change : ""]
            .filter { !$0.isEmpty }
    }

    package mutating func fields(_ coder: inout some FieldCoder) {
        coder.code(1, "read", &read)
        coder.code(2, "write", &write)
        coder.code(3, "change", &change)
    }
}

package struct NodeChild: CodedMessage {
    package var name = ""
    package var stat = CellStat()

    package init() {}
    package init(_ name: String, _ stat: CellStat) { (self.name, self.stat) = (name, stat) }

    package mutating func fields(_ coder: inout some FieldCoder) {
        coder.code(1, "name", &name)
        coder.code(2, "stat", &stat)
    }
}
