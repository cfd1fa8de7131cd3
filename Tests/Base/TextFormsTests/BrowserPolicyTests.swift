import Testing
import TextForms

@Suite("The rule that keeps web pages out") struct BrowserPolicyTests {
    /// The status of the refusal, or 200.
    private func status(
        _ fields: KeyValuePairs<String, String>, origins: [String] = [], checksHost: Bool = true,
        isForPage: Bool = false
    ) -> Int {
        var headers = BrowserPolicy.Headers()
        headers.add(name: "Host", value: "localhost:1")
        for (name, value) in fields { headers.add(name: name, value: value) }
        let policy = BrowserPolicy(origins: origins) { ["DB.example"] }
        return policy.refusal(of: headers, checksHost: checksHost, isForPage: isForPage)?.status ?? 200
    }

    @Test(
        "IP addresses, localhost and the server's names are accepted",
        arguments: ["", "10.0.0.1", "127.0.0.1:1", "[::1]:1", "LocalHost", "a.localhost:1", "db.EXAMPLE:1"])
    func ownHost(host: String) { #expect(status(["HOST": host]) == 200) }

    @Test(
        "other names are refused where the listener checks them",
        arguments: [
            "a", "a.example:1", "127.0.0.1.example", "localhost.example", "xlocalhost", "a.db.example",
        ])
    func foreignHost(host: String) {
        #expect(status(["host": host]) == 421)
        #expect(status(["host": host], origins: ["*"]) == 421)
        #expect(status(["host": host], checksHost: false) == 200)
    }

    @Test(
        "a page of another origin is refused unless it is listed",
        arguments: ["https://a.example", "http://localhost:2", "http://localhost", "null"])
    func foreignOrigin(origin: String) {
        #expect(status(["Origin": origin], isForPage: true) == 403)
        #expect(status(["Origin": origin], origins: ["https://b.example"]) == 403)
        #expect(status(["Origin": origin, "Sec-Fetch-Site": "cross-site"], origins: [origin]) == 200)
        #expect(status(["Origin": origin], origins: ["*"]) == 200)
    }

    @Test("the server's own origin is accepted, also behind a proxy that replaces Host")
    func ownOrigin() {
        #expect(status(["Origin": "http://localhost:1"]) == 200)
        #expect(status(["Origin": "https://proxy.example", "Sec-Fetch-Site": "same-origin"]) == 200)
        #expect(status(["Origin": "https://localhost:1", "Sec-Fetch-Site": "cross-site"]) == 403)
    }

    @Test("under an unknown name, only the server's pages take requests of their own origin")
    func reboundOrigin() {
        let fields: KeyValuePairs<String, String> = ["Host": "a.example", "Origin": "http://a.example"]
        #expect(status(fields, checksHost: false) == 403)
        #expect(status(fields, checksHost: false, isForPage: true) == 200)
    }

    @Test(
        "another site may link to the server's pages, and load nothing",
        arguments: ["cross-site", "same-site"])
    func withoutOrigin(site: String) {
        #expect(status(["Sec-Fetch-Site": site, "Sec-Fetch-Dest": "document"], isForPage: true) == 200)
        #expect(status(["Sec-Fetch-Site": site, "Sec-Fetch-Dest": "document"]) == 403)
        #expect(status(["Sec-Fetch-Site": site, "Sec-Fetch-Dest": "iframe"], isForPage: true) == 403)
        #expect(status(["Sec-Fetch-Site": "none", "Sec-Fetch-Dest": "document"]) == 200)
    }
}
