import CommandSupport
import TextForms

/// The name of an API in `--apis`, and the flags that open its listeners.
package struct APIFlags: Sendable {
    package let name: String
    /// The flag of the main listener comes first.
    package let listenFlags: [String]

    package init(name: String, listenFlags: [String]) { (self.name, self.listenFlags) = (name, listenFlags) }
}

let apisFlag = ServerFlag(
    name: "apis", section: .member, kind: .text, standard: "",
    help: "APIs to serve, separated by commas: etcd, zookeeper, consul, chubby. The other APIs open no port. "
        + "Without this flag, synod serve opens the default port of each API.")

extension FlagValues {
    /// Expresses `--apis` in the listen flags: an API that is left out gets no addresses, and the main
    /// address of a chosen one must be available.
    ///
    /// - Returns: the names of the chosen APIs; empty if the flag is not given.
    package mutating func selectAPIs(among apis: [APIFlags]) throws(UsageError) -> [String] {
        closeDefaultPlaintextPorts()
        guard isGiven("apis") else { return [] }
        let (chosen, known) = (list("apis").map { $0.lowercased() }.filter { !$0.isEmpty }, apis.map(\.name))
        let expected = "expected one or more of \(known.joined(separator: ", "))"
        guard !chosen.isEmpty else { throw UsageError(message: "--apis is empty: \(expected)") }
        if let unknown = chosen.first(where: { !known.contains($0) }) {
            throw UsageError(message: "--apis: unknown API \"\(unknown)\": \(expected)")
        }
        for api in apis where !chosen.contains(api.name) {
            if let flag = api.listenFlags.first(where: { isGiven($0) && !self[$0].isEmpty }) {
                throw UsageError(
                    message:
                        "--\(flag) opens a port for \(api.name), which --apis leaves out. Add \(api.name) "
                        + "to --apis or remove --\(flag).")
            }
            supply(Dictionary(uniqueKeysWithValues: api.listenFlags.map { ($0, "") }))
        }
        // etcd's default address is always required, and giving it would demand --advertise-client-urls.
        for api in apis where chosen.contains(api.name) && api.name != "etcd" {
            supply([api.listenFlags[0]: self[api.listenFlags[0]]])
        }
        return chosen
    }

    /// An API that requires client certificates opens a port without TLS only if a flag asks for it.
    private mutating func closeDefaultPlaintextPorts() {
        if !self["listen-consul-https"].isEmpty, !self["consul-ca-file"].isEmpty {
            supply(["listen-consul": "", "listen-consul-dns": ""])
        }
        if !self["listen-zookeeper-secure"].isEmpty, self["zookeeper-client-auth"] == "need",
            !isTrue("zookeeper-port-unification")
        {
            supply(["listen-zookeeper": ""])
        }
    }
}
