import CommandSupport
import Testing

@testable import ConsulAgent

@Suite("Address templates") struct AddressTemplateTests {
    private let template = AddressTemplate(interfaces: [
        .init(name: "lo", address: "127.0.0.1", prefixLength: 8),
        .init(name: "docker0", address: "172.17.0.1", prefixLength: 16),
        .init(name: "eth0", address: "fe80::1", prefixLength: 64, hasDefaultRoute: true),
        .init(name: "eth0", address: "192.168.1.5", prefixLength: 24, hasDefaultRoute: true),
        .init(name: "eth1", address: "172.32.0.1", prefixLength: 24),
        .init(name: "eth2", address: "10.0.0.2", prefixLength: 8, isUp: false),
    ])

    @Test(
        "a template selects addresses",
        arguments: [
            ("{{GetPrivateIP}}", "192.168.1.5"), ("{{- GetPublicIP -}}", "172.32.0.1"),
            ("::1 {{ GetPrivateIPs }}", "::1 192.168.1.5 172.17.0.1"),
            ("{{ GetInterfaceIP `eth0|x` }}", "192.168.1.5"),
            (
                #"{{ GetPrivateInterfaces | include "network" "172.16.0.0/12" | attr "address" }}"#,
                "172.17.0.1"
            ),
            (
                #"{{ GetAllInterfaces | include "name" "^eth\\d" | include "flags" "forwardable|up" | sort "-name" | join "address" " " }}"#,
                "172.32.0.1 192.168.1.5"
            ),
            (
                #"{{ GetAllInterfaces | exclude "type" "IPv6" | offset -1 | limit 1 | attr "address" }}"#,
                "10.0.0.2"
            ),
            (#"{{range GetPrivateInterfaces}}{{. | attr "address" }} {{end}}"#, "192.168.1.5 172.17.0.1"),
        ])
    func selects(text: String, expected: String) throws { #expect(try template.expand(text) == expected) }

    @Test(
        "an unsupported or empty template is refused",
        arguments: [
            "{{", "{{}}", "{{ GetAllInterfaces }}", "{{ GetPrivateIP | }}", #"{{ GetInterfaceIP "none" }}"#,
            #"{{ GetAllInterfaces | exclude "network" "10.0.0.0/33" | attr "address" }}"#,
            "{{ range GetAllInterfaces }}x", "{{ range GetPrivateIP }}x{{ end }}",
            #"{{ . | attr "address" }}"#,
            "{{ range GetAllInterfaces }}{{ range GetAllInterfaces }}x{{ end }}{{ end }}",
            "{{ with $a := GetPrivateIP }}",
        ])
    func refused(text: String) { #expect(throws: UsageError.self) { try template.expand(text) } }
}
