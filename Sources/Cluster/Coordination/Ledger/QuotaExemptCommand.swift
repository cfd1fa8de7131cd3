/// Carries out another command although the NOSPACE alarm is raised. A ZooKeeper client needs a session to delete anything.
///
/// Releases before 0.4 refuse to open a session under that alarm, and the result of a command cannot differ between
/// members. This command has a version of its own, so it is proposed only when all members understand it.
package struct QuotaExemptCommand: SpaceCommand {
    package static var space: SpaceID { .ledger }
    package static var currentVersion: UInt8 { 3 }

    let inner: Command

    package init(_ inner: Command) { self.inner = inner }

    package var takesRoom: Bool { false }

    package init(decoding payload: UnsafeRawBufferPointer, version: UInt8) throws {
        guard version == Self.currentVersion else { throw CommandDecodingError.unknownVersion(version) }
        var decoder = CommandDecoder(payload)
        let (space, version): (SpaceID, UInt8) = (SpaceID(rawValue: try decoder.byte()), try decoder.byte())
        inner = Command(space: space, version: version, payload: [UInt8](decoder.rest()))
    }

    package func encoded() -> [UInt8] { [inner.space.rawValue, inner.version] + inner.payload }
}
