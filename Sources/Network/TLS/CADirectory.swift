import FileAccess
import Glibc

/// A directory of CA certificates, as Consul's `ca_path` names one.
enum CADirectory {
    /// The regular files in it, sorted, or nil if the path is not a readable directory. It follows symlinks, and
    /// leaves out subdirectories and hidden files, such as those of a Kubernetes volume.
    static func files(in path: String) -> [String]? {
        guard let names: [String] = try? LocalFile.names(in: path) else { return nil }
        return names.filter { !$0.hasPrefix(".") }.sorted().map { "\(path)/\($0)" }.filter { (file: String) in
            var status = stat()
            return stat(file, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
        }
    }
}
