import CConsoleFiles
import Endpoints
import TextForms

/// The files of the folder `Console`, which the binary embeds.
enum ConsoleFiles {
    private static let types: [String: String] = [
        "html": "text/html; charset=utf-8", "js": "text/javascript; charset=utf-8",
        "css": "text/css; charset=utf-8", "svg": "image/svg+xml",
    ]

    static func response(to request: WebRequest) -> WebResponse {
        guard request.head.method == .GET || request.head.method == .HEAD else {
            return WebResponse(status: 405, Array("Use GET.\n".utf8), type: "text/plain")
        }
        let name: String = request.path.isEmpty ? "index.html" : request.path
        var count: Int = 0
        if let bytes: UnsafePointer<UInt8> = synod_console_file(name, &count),
            let type: String = types[String(name.split(separator: ".").last ?? "")]
        {
            return WebResponse(
                status: 200, Array(UnsafeBufferPointer(start: bytes, count: count)), type: type)
        }
        let parts: [Substring] = name.split(separator: "/", omittingEmptySubsequences: false)
        guard !name.contains(".") || parts.count > 2 else {
            return WebResponse(status: 404, Array("No such file.\n".utf8), type: "text/plain")
        }
        // The address is relative, because a proxy may have added a path prefix.
        var redirection = WebResponse(status: 302, [], type: "text/plain")
        redirection.headers = [
            (
                "Location",
                "./" + String(repeating: "../", count: parts.count - 1) + view(ofBookmark: parts.dropFirst())
            )
        ]
        return redirection
    }

    /// The view for an address of Consul's own UI, such as `kv/app/color/edit` or `services/web`, after its datacenter.
    private static func view(ofBookmark parts: ArraySlice<Substring>) -> String {
        func escaped(_ parts: ArraySlice<Substring>) -> String {
            PercentEncoding(alphanumericsAnd: "-./", lowercase: true).encode(parts.joined(separator: "/"))
        }
        let rest: ArraySlice<Substring> = parts.dropFirst()
        return switch parts.first {
        case "kv" where rest.last == "edit":
            "#/data?api=consul&dir=\(escaped(rest.dropLast(2)))&key=\(escaped(rest.dropLast()))"
        case "kv": "#/data?api=consul&dir=\(escaped(rest))"
        case "services": "#/services?service=\(escaped(rest.prefix(1)))"
        case "nodes": "#/services?list=nodes&node=\(escaped(rest.prefix(1)))"
        case "acls": "#/access"
        default: ""
        }
    }
}
