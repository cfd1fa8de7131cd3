import Foundation
import Testing

/// A small job with one implementation, and the text by which a second one gives itself away.
struct SharedJob: Sendable, CustomTestStringConvertible {
    let name: String
    /// Is matched against the source with its string literals and comments.
    let pattern: String
    /// What to use in place of a new implementation.
    let instead: String
    /// The names of the files that the pattern matches by right.
    let owners: Set<String>
    /// Lines from which the pattern must recognize a copy.
    let samples: [String]

    var testDescription: String { name }

    static let all: [SharedJob] = [
        SharedJob(
            name: "percent-encoding",
            pattern: #""%0?"\s*[+:]|"%\\\(|"%%%|"%0?2[Xx]"|UInt8\(ascii: "%"\)|\[0x25,"#,
            instead: "PercentEncoding",
            // The last two only look for a percent sign, to choose a fast path.
            owners: ["PercentEncoding.swift", "RequestTarget.swift", "GatewayRequests.swift"],
            samples: [
                #"(byte < 16 ? "%0" : "%") + String(byte, radix: 16)"#, #"text += "%\(digits)""#,
                #"if byte == UInt8(ascii: "%") {"#,
            ]),
        SharedJob(
            name: "the calendar",
            pattern:
                #"\b(gmtime(_r)?|timegm|mktime|strftime|strptime|(ISO8601)?DateFormatter)\(|\b146_?097\b|"Jan""#,
            instead: "UTCTime",
            // `PointInTime` also reads local times, for which only the C library knows the time zone.
            owners: ["UTCTime.swift", "PointInTime.swift"],
            samples: ["gmtime_r(&seconds, &calendar)", #"let months = ["Jan", "Feb"]"#]),
        SharedJob(
            name: "columns of text", pattern: #"\b(let|var) (widths|columnWidths)\b"#, instead: "TextTable",
            // `SnapshotCommand` draws the frame and the alignment of etcdutl's table.
            owners: ["TextTable.swift", "SnapshotCommand.swift"],
            samples: ["let widths: [Int] = headings.indices.map { column in"]),
        SharedJob(
            name: "an HTTP/1 client", pattern: #"\b(addHTTPClientHandlers|HTTPRequestEncoder)\("#,
            instead: "MemberCall in a command, or ConnectionPool in an agent",
            // A health check follows Go's client, and `Passage` relays a request within the server.
            owners: [
                "HTTPClientConnection.swift", "ServerConnection.swift", "HTTPProbe.swift", "Passage.swift",
            ],
            samples: ["try pipeline.addHTTPClientHandlers()"]),
        SharedJob(
            name: "a JSON value", pattern: #"\benum \w*JSON\w*\b[^{]*\{[^}]*(\}[^}]*)?\bcase null\b"#,
            instead: "JSONValue, or an AdminMessage for the admin API", owners: ["JSONValue.swift"],
            samples: ["indirect enum JSON: Sendable {\n    case text(String)\n    case null\n}"]),
        SharedJob(
            name: "starting a process", pattern: #"\bposix_spawnp?\("#, instead: "SpawnRequest",
            owners: ["SpawnRequest.swift"], samples: ["posix_spawnp(&id, path, nil, nil, argv, environ)"]),
    ]

    func matches(_ texts: [String]) throws -> [Bool] {
        let expression = try NSRegularExpression(pattern: pattern)
        return texts.map { expression.firstMatch(in: $0, range: NSRange($0.startIndex..., in: $0)) != nil }
    }
}

@Suite("Shared jobs") struct SharedJobTests {
    private let sources: [SourceTree.File] = SourceTree.package.sources.filter {
        !$0.target.hasSuffix("Protobuf")
    }

    @Test("no file implements a shared job again", arguments: SharedJob.all)
    func noCopies(job: SharedJob) throws {
        let matches: [Bool] = try job.matches(sources.map { $0.lines.joined(separator: "\n") })
        for (file, isMatch) in zip(sources, matches) where isMatch && !job.owners.contains(file.name) {
            Issue.record("\(file.path) implements \(job.name) again; use \(job.instead)")
        }
    }

    @Test("each pattern recognizes its samples", arguments: SharedJob.all)
    func patterns(job: SharedJob) throws { #expect(try !job.matches(job.samples).contains(false)) }

    @Test("the migration writes etcd's messages with the generated types")
    func generatedMessages() {
        for file in sources where file.target == "Migration" && file.code.contains("import ProtobufWire") {
            Issue.record("\(file.path) writes messages by field number; use EtcdProtobuf")
        }
    }
}
