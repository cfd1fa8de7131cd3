import EtcdProtobuf

@testable import EtcdDialect

extension FuzzTarget {
    private static let transactions: [String] = [
        #"{"compare":[{"key":"YQ==","result":"GREATER","target":"MOD","mod_revision":"3"}],"#
            + #""success":[{"request_put":{"key":"YQ==","value":"Yg\u003d=","lease":7}}],"#
            + #""failure":[{"request_range":{"key":"YQ==","range_end":"AA==","limit":2,"sort_order":"DESCEND"}}]}"#,
        #"{"success":[{"request_txn":{"success":[{"request_delete_range":{"key":"YQ==","range_end":"Yg=="}}]}},"#
            + #"{"request_put":{"key":"Yw\n==","prev_kv":true}}],"unknown":[1]}"#,
    ]

    private static let transcoder = Transcoder(EtcdTxnRequest.self, EtcdTxnResponse.self)

    /// Each hand-written request reader gets the same bytes.
    static let etcdProtobuf: FuzzTarget = FuzzTarget(name: "etcd-protobuf") {
        var watch = ProtobufWriter()
        watch.message(field: 1) {
            $0.bytes([97], field: 1)
            $0.int64(5, field: 3)
            $0.bytes([0, 1], field: 5)
        }
        return try transactions.map { try transcoder.request(Array($0.utf8)) } + [watch.bytes]
    } parse: { input in
        try input.withUnsafeBytes { message in
            let results: [Any?] = [
                try? KeyValueRequestDecoder.range(message), try? KeyValueRequestDecoder.put(message),
                try? KeyValueRequestDecoder.delete(message), try? KeyValueRequestDecoder.compact(message),
                try? KeyValueRequestDecoder.transaction(message, operationLimit: 128),
                try? WatchRequest(message),
            ]
            if results.allSatisfy({ $0 == nil }) { throw RefusedInput() }
        }
    }

    /// The body of a request to etcd's JSON gateway.
    static let etcdJSON: FuzzTarget = FuzzTarget(name: "etcd-json") {
        transactions.map { Array($0.utf8) }
    } parse: { input in
        var splitter = JSONValueSplitter()
        var values: [[UInt8]] = []
        splitter.take(input, into: &values)
        guard let value = values.first ?? splitter.takeEnd() else { throw RefusedInput() }
        _ = try transcoder.request(value).withUnsafeBytes {
            try KeyValueRequestDecoder.transaction($0, operationLimit: 128)
        }
    }
}
