import CConsoleFiles
import Endpoints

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
        guard !name.contains(".") else {
            return WebResponse(status: 404, Array("No such file.\n".utf8), type: "text/plain")
        }
        // A bookmark of Consul's UI, such as `dc1/services`, leads to the first page. A proxy may have added a path prefix.
        var redirection: WebResponse = WebResponse(status: 302, [], type: "text/plain")
        redirection.headers = [("Location", "./" + String(repeating: "../", count: name.count { $0 == "/" }))]
        return redirection
    }
}
