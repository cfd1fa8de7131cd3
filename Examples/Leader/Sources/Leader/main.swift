import SynodClient

let words = CommandLine.arguments.dropFirst()  // NAME [ETCD_ENDPOINTS CELL_ENDPOINTS]
let name = words.first ?? "anna"
let etcd = try EtcdClient(endpoints: [words.dropFirst().first ?? "127.0.0.1:2379"])

while true {
    do {
        let cell = try await Cell(endpoints: [words.dropFirst(2).first ?? "127.0.0.1:2390"])
        try await etcd.lead("reporter", as: name, leaseSeconds: 5) { [etcd, name] token in
            print("\(name) leads, with the token \(token.revision)")
            while true {
                // From the cache, until somebody writes the file.
                let greeting = try await cell.read("/ls/local/greeting")?.text ?? "hello"
                // A leader that was replaced without knowing it writes nothing.
                let result = try await etcd.transaction(if: [.holding(token)]) {
                    Put("report", "\(greeting) from \(name)")
                }
                guard result.succeeded else { return print("\(name) stands again: it was replaced") }
                try await Task.sleep(for: .milliseconds(200))
            }
        }
    } catch let error as ClientError {
        print("\(name) stands again: \(error)")
        try await Task.sleep(for: .seconds(1))
    }
}
