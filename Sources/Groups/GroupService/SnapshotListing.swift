import Hosting
import TextForms

/// The text of `synod group snapshot`.
package enum SnapshotListing {
    package static func text(at path: String, maxBytes: Int) throws(ProgramError) -> String {
        let found: String = ProgramSnapshot.locate(path)
        let snapshot = try ProgramSnapshot(contentsOf: found)
        let states: [[String]] = snapshot.processes.map {
            [GroupStatus.printable($0.name), "\($0.state.count)", text($0.state, maxBytes)]
        }
        let messages: [[String]] = snapshot.processes.flatMap { process in
            process.messages.map {
                [
                    GroupStatus.printable("\($0.sender) -> \(process.name)"), "\($0.payload.count)",
                    text($0.payload, maxBytes),
                ]
            }
        }
        let channels: [String] =
            messages.isEmpty
            ? ["All channels are empty."] : TextTable.lines([["CHANNEL", "BYTES", "MESSAGE"]] + messages)
        let processes: [String] = TextTable.lines([["PROCESS", "BYTES", "STATE"]] + states)
        return (["Snapshot \(GroupStatus.printable(found))", ""] + processes + [""] + channels).joined(
            separator: "\n")
    }

    private static func text(_ payload: Payload, _ maxBytes: Int) -> String {
        let (bytes, ellipsis): ([UInt8], String) = (payload.bytes, payload.count > maxBytes ? "..." : "")
        guard String(validating: bytes, as: UTF8.self) != nil else {
            return "0x"
                + bytes.prefix(maxBytes).map { String($0 >> 4, radix: 16) + String($0 & 15, radix: 16) }
                .joined() + ellipsis
        }
        return "\"\(GroupStatus.printable(String(decoding: bytes.prefix(maxBytes), as: UTF8.self)))\""
            + ellipsis
    }
}
