import TextForms

/// How a call ended. Thrown by what answers a call as a function.
package struct GRPCStatus: Error, Hashable, Sendable {
    package enum Code: Int, Sendable {
        case ok = 0
        case cancelled, unknown, invalidArgument, deadlineExceeded, notFound, alreadyExists
        case permissionDenied, resourceExhausted, failedPrecondition, aborted, outOfRange, unimplemented
        case internalError, unavailable, dataLoss, unauthenticated
    }

    package var code: Code
    package var message: String

    package init(_ code: Code, _ message: String = "") {
        self.code = code
        self.message = message
    }

    package static let ok = GRPCStatus(.ok)
}

extension GRPCStatus {
    /// The message as it stands in the `grpc-message` header: every byte outside printable ASCII, and the
    /// percent sign, as `%XX` (gRPC over HTTP/2, "Percent-Encoded").
    var encodedMessage: [UInt8] { Self.messageEncoding.encode(Array(message.utf8)) }

    private static let messageEncoding = PercentEncoding(printableExcept: "%")

    /// The texts that clients match on are grpc-go's.
    static func messageTooLarge(_ bytes: Int, limit: Int) -> GRPCStatus {
        GRPCStatus(.resourceExhausted, "grpc: received message larger than max (\(bytes) vs. \(limit))")
    }
    static func unknownEncoding(_ name: String) -> GRPCStatus {
        GRPCStatus(.unimplemented, "grpc: Decompressor is not installed for grpc-encoding \"\(name)\"")
    }
    static let compressedWithoutEncoding = GRPCStatus(
        .internalError, "grpc: compressed flag set with identity or empty encoding")
    static func unreadable(_ reason: String) -> GRPCStatus {
        GRPCStatus(.internalError, "grpc: failed to decompress the received message: \(reason)")
    }
    static func unexpectedPayloadFormat(_ flag: UInt8) -> GRPCStatus {
        GRPCStatus(.internalError, "grpc: received unexpected payload format \(flag)")
    }
    static let truncatedMessage = GRPCStatus(.internalError, "unexpected EOF")
    static let deadlineExceeded = GRPCStatus(.deadlineExceeded, "context deadline exceeded")
    static func unknownService(_ name: String) -> GRPCStatus {
        GRPCStatus(.unimplemented, "unknown service \(name)")
    }
    static func unknownMethod(_ method: String, service: String) -> GRPCStatus {
        GRPCStatus(.unimplemented, "unknown method \(method) for service \(service)")
    }
    static func malformedPath(_ path: String) -> GRPCStatus {
        GRPCStatus(.unimplemented, "malformed method name: \"\(path)\"")
    }
    static func contentType(_ value: String) -> GRPCStatus {
        GRPCStatus(.invalidArgument, "invalid gRPC request content-type \"\(value)\"")
    }
    static func method(_ value: String) -> GRPCStatus {
        GRPCStatus(
            .internalError, "Received a HEADERS frame with :method \"\(value)\" which should be POST")
    }
    static func malformedTimeout(_ value: String) -> GRPCStatus {
        GRPCStatus(.internalError, "malformed grpc-timeout: \"\(value)\"")
    }
    static let headersTooLarge = GRPCStatus(
        .resourceExhausted, "received initial metadata size exceeds limit")
    static let tooManyUnfinishedBytes = GRPCStatus(
        .resourceExhausted, "grpc: too many bytes of unfinished messages on this connection")
}
