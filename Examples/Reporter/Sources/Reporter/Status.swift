import Hummingbird
import SynodClient

struct Status: ResponseEncodable {
    let leader: String?
    let instances: [String]
    let report: Report?
}

extension Instance {
    func status() async throws -> Status {
        Status(
            leader: try await etcd.leader(of: "leader")?.text,
            instances: try await etcd.instances(of: "instances").first { _ in true } ?? [],
            report: try await etcd.get("report", as: Report.self))
    }
}
