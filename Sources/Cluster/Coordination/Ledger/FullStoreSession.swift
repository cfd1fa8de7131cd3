/// Opens a ZooKeeper session although the NOSPACE alarm is raised, because a client needs one to delete anything.
///
/// Releases before 0.4 refuse `TreeCommand.openSession` under that alarm, and the result of a command cannot differ between
/// members. This command has a version of its own, so it is proposed only when all members understand it.
package struct FullStoreSession: SpaceCommand {
    package static var space: SpaceID { .ledger }
    package static var currentVersion: UInt8 { 3 }

    let milliseconds: Int64
    let password: [UInt8]

    package init(milliseconds: Int64, password: [UInt8]) {
        (self.milliseconds, self.password) = (milliseconds, password)
    }

    package var takesRoom: Bool { false }

    var opening: Command { TreeCommand.openSession(milliseconds: milliseconds, password: password).command }

    package init(decoding payload: UnsafeRawBufferPointer, version: UInt8) throws {
        guard version == Self.currentVersion else { throw CommandDecodingError.unknownVersion(version) }
        guard
            case .openSession(let milliseconds, let password) = try TreeCommand(decoding: payload, version: 1)
        else {
            throw CommandDecodingError.malformed
        }
        self.init(milliseconds: milliseconds, password: password)
    }

    package func encoded() -> [UInt8] { opening.payload }
}
