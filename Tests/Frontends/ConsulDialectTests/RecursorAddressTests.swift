import Testing

@testable import ConsulDialect

@Suite("Addresses of DNS recursors") struct RecursorAddressTests {
    @Test(
        "an IP address or a host name may have a port",
        arguments: [
            ("192.0.2.1", "192.0.2.1", 53), ("192.0.2.1:5353", "192.0.2.1", 5353), ("::1", "::1", 53),
            ("[::1]", "::1", 53), ("[::1]:54", "::1", 54), ("dnsmasq", "dnsmasq", 53),
            ("ns_1.example.test.:5353", "ns_1.example.test.", 5353),
        ])
    func parsed(text: String, host: String, port: Int) throws {
        let address = try #require(RecursorAddress(text))
        #expect(address.host == host && address.port == port)
    }

    @Test(
        "anything else is refused",
        arguments: [
            "", ":53", "192.0.2.256", "192.0.2", "dns:0", "dns:65536", "dns:domain", "udp://dns", "a b",
            "a..b",
            "[dns]", "1::2::3", String(repeating: "a.", count: 130) + "test",
        ])
    func refused(text: String) { #expect(RecursorAddress(text) == nil) }

    @Test("a host name resolves to its IPv4 address")
    func resolved() throws {
        let address = try #require(RecursorAddress("localhost:5353")).resolve()
        #expect(address.ipAddress == "127.0.0.1" && address.port == 5353)
    }
}
