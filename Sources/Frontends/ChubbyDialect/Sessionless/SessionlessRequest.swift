import ChubbyProtocol
import HTTP

/// A read, a write or a sequencer check of a client that has no session.
struct SessionlessRequest {
    /// The raw value is the `method` label of the metrics.
    enum Operation: String, CaseIterable {
        case read = "Read"
        case write = "Write"
        case check = "Check"
    }

    static let prefix: String = "/v1/"

    let operation: Operation
    /// As `/ls/CELL/NAME`. For a check, it is the path in the sequencer.
    private(set) var path: String = ""
    private(set) var contents: [UInt8] = []
    /// The content generation that the file must have. With 0, the file must not exist.
    private(set) var generation: Int64?
    private(set) var sequencer: String = ""
    /// The principal that the client claims.
    private(set) var principal: String?

    init(uri: String) throws(CellRefusal) {
        guard
            let target: String = RequestTarget.pathBytes(of: uri).flatMap({
                String(validating: $0, as: UTF8.self)
            })
        else { throw CellRefusal(.invalid, "the path of the URL is not percent-encoded UTF-8") }
        let parts: [Substring.UTF8View] = target[...].utf8.split(
            separator: UInt8(ascii: "/"), maxSplits: 3, omittingEmptySubsequences: false)
        let verb: String = parts.count > 2 ? String(decoding: parts[2], as: UTF8.self) : ""
        let allowed: [String]
        switch (verb, parts.count) {
        case ("read", 4): (operation, allowed) = (.read, ["principal"])
        case ("write", 4): (operation, allowed) = (.write, ["generation", "sequencer", "principal"])
        case ("check", 3): (operation, allowed) = (.check, ["principal"])
        default:
            throw CellRefusal(
                .notFound, "unknown call; use POST /v1/read/ls/CELL/NAME, /v1/write/ls/CELL/NAME or /v1/check"
            )
        }
        if operation != .check {
            path = "/" + String(decoding: parts[3], as: UTF8.self)
            _ = try CellPath.split(path)
        }
        let query = QueryParameters(uri: uri)
        for (name, value) in query.pairs {
            // A misspelled `generation` would write without comparing.
            guard allowed.contains(name) else {
                throw CellRefusal(
                    .invalid,
                    "\(verb) has no parameter \"\(name.prefix(100))\"; it takes \(allowed.joined(separator: ", "))"
                )
            }
            guard query.values(name).count == 1 else {
                throw CellRefusal(.invalid, "the parameter \(name) is given more than once")
            }
            try set(name, to: value)
        }
    }

    private mutating func set(_ name: String, to value: String) throws(CellRefusal) {
        switch name {
        case "generation":
            guard let number = Int64(value), number >= 0 else {
                throw CellRefusal(
                    .invalid, "generation must be a non-negative integer, not \"\(value.prefix(100))\"")
            }
            generation = number
        case "sequencer":
            // This also refuses an empty value, such as an unset shell variable, which would not fence.
            _ = try LockSequencer(value)
            sequencer = value
        default:
            guard value.utf8.count <= 256 else {
                throw CellRefusal(.invalid, "a principal has at most 256 bytes")
            }
            principal = value
        }
    }

    mutating func setBody(_ body: [UInt8]) throws(CellRefusal) {
        switch operation {
        case .read: guard body.isEmpty else { throw CellRefusal(.invalid, "a read takes no request body") }
        case .write: contents = body
        case .check:
            // `synod chubby lock` prints a line end, and no path contains one.
            var line: ArraySlice<UInt8> = body[...]
            while line.last == 0x0A || line.last == 0x0D { line.removeLast() }
            guard let text = String(validating: line, as: UTF8.self) else {
                throw CellRefusal(.invalid, "the sequencer is not UTF-8")
            }
            let parsed = try LockSequencer(text)
            (sequencer, path) = (text, parsed.path.name(in: parsed.cell))
        }
    }

    var missingFile: CellRefusal { CellRefusal(.notFound, "there is no \(path)") }
}
