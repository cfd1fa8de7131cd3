// The storage accounting of etcd's keys, and the checks of their rows after a restore.
extension KeyValueSpace {
    public static var apiName: String { "etcd" }

    public static func checkRestored(_ numbers: RestoredNumbers) throws {
        let progress = try CompactionProgress(from: numbers.reader)
        try numbers.check("compacted revision", progress.target, progress.next.revision)
        try numbers.visit(.index) { key, value in
            let version = try Version(indexKey: key, value: value)
            try numbers.check("revision", version.position.revision)
            try numbers.check("key version", version.version)
        }
    }
}
