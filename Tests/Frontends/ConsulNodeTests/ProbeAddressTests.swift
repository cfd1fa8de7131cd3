import ConsulWire
import Testing

@testable import ConsulNode

@Suite("The address of a TCP check") struct ProbeAddressTests {
    @Test("a port is a number or the name of a service")
    func ports() throws {
        #expect(try Probe.address("[::1]:8080", in: "TCP") == ("::1", 8080))
        #expect(try Probe.address("db:HTTPS", in: "TCP") == ("db", 443))
        for address in ["db:", "db:0", "db:no-such-service"] {
            #expect(throws: ConsulFault.self) { try Probe.address(address, in: "TCP") }
        }
    }
}
