import AdminAPI
import CommandSupport
import Glibc
import TextForms

/// One run of a command: its arguments, and the member that it talks to.
struct AdminInvocation {
    /// How long a member may be silent during a scan of its store, a compaction or a defragmentation.
    static let longPatienceSeconds: Int64 = 3660

    let flags: AdminFlags
    let operands: [String]
    let client: AdminClient

    var wantsJSON: Bool { flags.isTrue("json") }

    func operand(_ index: Int) -> String? { operands.dropFirst(index).first }

    /// Prints the response as JSON, or lets `text` print it.
    func show(_ response: JSONValue, text: () -> Void) {
        if wantsJSON { print(response.adminEncoded) } else { text() }
    }

    /// Progress goes to standard error, so that it never mixes with JSON.
    func progress(_ text: String) { writeAll(printable(text) + "\n", to: 2) }

    /// Sends a request that may take long. A frozen member is noticed first, by a request that cannot.
    func requestLong<Body: AdminMessage>(
        _ route: String, _ parameters: [String: String?], isChange: Bool = false
    ) throws
        -> AdminResponse<Body>
    {
        _ = try client.send(.GET, "status")
        return try client.request(
            isChange ? .POST : .GET, route, parameters, patienceSeconds: Self.longPatienceSeconds)
    }

    func confirm(_ question: String) throws(UsageError) {
        guard !flags.isTrue("yes") else { return }
        guard isatty(0) == 1 else {
            throw UsageError(message: "\(question) Add --yes to confirm.", exitCode: 2)
        }
        writeAll("\(question) [y/N] ", to: 2)
        guard ["y", "yes"].contains(trimmed(readLine() ?? "").lowercased()) else {
            throw UsageError(message: "nothing was changed")
        }
    }
}

extension Optional where Wrapped: CustomStringConvertible {
    /// For a cell of a table.
    var cell: String { self?.description ?? "-" }
}

extension [String] {
    var listCell: String { isEmpty ? "-" : joined(separator: ",") }
}

extension AdminStatus.Member {
    var label: String { name.isEmpty ? id : name }
}
