@testable import ConsulNode

extension FuzzTarget {
    /// The first line of the input is the URL of a check, and each further line is the `Location` of a redirect.
    static let checkURL = FuzzTarget(
        name: "check-url",
        texts: [
            "http://user:p%40ss@example.com:8080/a b/é?x=1#part\n../c/./d?y\n//other:81",
            "HTTPS://[::1]/health\n?x=2\nhttp://:80/", "http://a",
        ]
    ) { text in
        let lines = text.utf8.split(separator: 0x0A).map { String(decoding: $0, as: UTF8.self) }
        var url = lines.first.flatMap { CheckURL($0) }
        for location in lines.dropFirst() {
            try checkRequest(to: url)
            url = url?.moved(to: location)
        }
        try checkRequest(to: url)
    }

    private static func checkRequest(to url: CheckURL?) throws {
        guard let url else { throw RefusedInput() }
        try BrokenInvariant.unless(
            !url.host.isEmpty && (1...65_535).contains(url.port), "the address is invalid")
        try BrokenInvariant.unless(
            url.path.utf8.first == 0x2F && url.path.utf8.allSatisfy { (0x21..<0x7F).contains($0) },
            "the path is not a valid request target")
        try BrokenInvariant.unless(
            (url.authorization ?? "").utf8.allSatisfy { (0x20..<0x7F).contains($0) },
            "the credentials are not a valid header value")
    }
}
