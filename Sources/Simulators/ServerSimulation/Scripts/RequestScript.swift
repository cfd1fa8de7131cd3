import Automata
import TextForms

/// HTTP requests with the responses that a healthy cluster must give. Scripts reach the handlers that the workload does not use.
///
/// A line is `STATUS METHOD TARGET [BODY]`, followed by any of these, each after ` | `:
///
///     has TEXT            the response contains the text
///     lacks TEXT          it does not
///     below FIELD LIMIT   that field of the response is a number below the limit
///     lease MILLIS        `leaseMillis`, which counts from the request, ends at most this long after the response
///     abandon SECONDS     the client closes its connection after that time; the status is then 0
///     with HEADER         the request has this header
///     save NAME FIELD     `$NAME` stands for that field of the response from here on
///
/// `<text>` stands for the text in base64, and `$large` for 200 kB of base64.
struct RequestScript: Sendable {
    let api: API
    /// Whether all requests go to one server. Otherwise each must see the effects of earlier ones on any server.
    var isLocal: Bool = false
    let text: String

    static let all: [Self] = [
        etcdKeys, etcdUsers, consulKeys, consulCatalog, consulSettings, consulAgent, consulACLs, chubby,
    ]

    /// - Parameter isChecked: False during faults, when any request may fail. A crash or a later failure still fails the run.
    @Simulated func run(as client: ClientProcess, on server: Machine, isChecked: Bool) async {
        var saved: [(name: String, value: String)] = [
            ("node", server.name), ("root", SitePlan.consulToken),
            ("large", String(repeating: "A", count: 200_000)),
        ]
        for template: Substring in text.split(separator: "\n") {
            let line: String = saved.reduce(Self.encoded(template)) {
                $0.replacing("$" + $1.name, with: $1.value)
            }
            let clauses: [Substring] = line.split(separator: " | ")
            func arguments(of verb: String) -> [String] {
                clauses.filter { $0.hasPrefix(verb + " ") }.map { String($0.dropFirst(verb.count + 1)) }
            }
            let words: [Substring] = clauses[0].split(separator: " ", maxSplits: 3) + [""]
            let abandonAfter: UInt64? = arguments(of: "abandon").first.flatMap { UInt64($0) }
            let http = HTTPClient(client, port: api.port, server: isLocal ? server : nil)
            let sent: Instant = World.now
            let response: HTTPClient.Response =
                (try? await http.send(
                    "\(words[1]) \(words[2])", String(words[3]), headers: arguments(of: "with"),
                    accepting: nil, timeout: .seconds(abandonAfter ?? 30)))
                ?? HTTPClient.Response()
            let waitedMillis: UInt64 = (World.now.nanoseconds - sent.nanoseconds) / 1_000_000
            if abandonAfter != nil { await client.wait(.seconds(1)) }
            let isRight: Bool =
                response.status == Int(words[0]) && arguments(of: "has").allSatisfy(response.body.contains)
                && !arguments(of: "lacks").contains(where: response.body.contains)
                && arguments(of: "lease").allSatisfy {
                    response.number("leaseMillis") <= waitedMillis + (UInt64($0) ?? 0)
                }
                && arguments(of: "below").allSatisfy { clause in
                    let pair: [Substring] = clause.split(separator: " ")
                    return (1..<(UInt64(pair[1]) ?? 1)).contains(response.number(String(pair[0])))
                }
            if !isRight {
                World.trace("unexpected: \(line) has got \(response.status) \(response.body.prefix(300))")
            }
            if isChecked, !isRight {
                World.fail("\(line)\n  has got \(response.status) \(response.body.prefix(300))")
            }
            for pair: [Substring] in arguments(of: "save").map({ $0.split(separator: " ") }) {
                saved.insert((String(pair[0]), response[String(pair[1])] ?? "0"), at: 0)
            }
        }
    }

    /// Replaces each `<text>` with the text in base64.
    static func encoded(_ line: Substring) -> String {
        line.split(omittingEmptySubsequences: false) { $0 == "<" || $0 == ">" }.enumerated().map {
            index, part in
            index.isMultiple(of: 2)
                ? String(part) : String(decoding: Base64.encode(Array(part.utf8)), as: UTF8.self)
        }.joined()
    }
}
