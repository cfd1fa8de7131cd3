@testable import ConsulAgent

extension FuzzTarget {
    static let addressTemplate = FuzzTarget(
        name: "address-template",
        texts: [
            "::1 {{- GetPrivateIPs -}} {{ GetInterfaceIP `eth0|x` }}",
            #"{{ GetAllInterfaces | include "network" "192.168.0.0/16|fe80::/10" | attr "address" }}"#,
            #"{{ GetAllInterfaces | exclude "name" "^lo\\d?" | sort "-size,type" | offset -2 | limit 1 | join "address" " " }}"#,
        ]
    ) { text in
        let template = AddressTemplate(interfaces: [
            .init(name: "lo", address: "127.0.0.1", prefixLength: 8),
            .init(name: "eth0", address: "fe80::1", prefixLength: 64, hasDefaultRoute: true),
            .init(name: "eth0", address: "192.168.1.5", prefixLength: 24, hasDefaultRoute: true),
            .init(name: "eth1", address: "172.32.0.1", prefixLength: 24, isUp: false),
        ])
        // An empty address would select a default listener.
        try BrokenInvariant.unless(try template.expand(text).isEmpty == text.isEmpty, "the address is empty")
    }
}
