import Coordination
import Glibc
import TLS

/// Reports the days that are left on the certificates of all listeners and peer connections.
enum CertificateMetrics {
    static func current() -> [ServiceMetric] {
        let now: Int = time(nil)
        return CertificateExpiry.inUse.map { expiry in
            ServiceMetric(
                name: "certificate_expiry_days",
                labels: [("file", expiry.file), ("kind", expiry.kind.rawValue)],
                value: .gauge(Double(expiry.unixSeconds - now) / 86_400))
        }
    }
}
