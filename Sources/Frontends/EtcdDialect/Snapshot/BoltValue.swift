/// Reads single values from a bbolt file, a format that Consul uses too.
package enum BoltValue {
    /// Nil if the bucket or the key is missing. The bucket must be small, because all of it is visited.
    package static func read(_ key: String, in bucket: String, of path: String) throws -> [UInt8]? {
        let file = try BoltFile(path, trailingBytes: 0)
        guard let bucket: BoltFile.Bucket = try file.bucket(bucket) else { return nil }
        var value: [UInt8]?
        try file.visit(bucket) { (entry: BoltFile.Entry) in
            if entry.key.elementsEqual(key.utf8) { value = [UInt8](entry.value) }
        }
        return withExtendedLifetime(file) { value }
    }
}
