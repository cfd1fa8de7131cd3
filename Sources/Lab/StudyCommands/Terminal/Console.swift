import FileAccess

/// Writes a line at once, so that a long run shows how far it is.
enum Console {
    @Sendable static func say(_ line: String) { put(line, to: 1) }

    @Sendable static func complain(_ line: String) { put(line, to: 2) }

    private static func put(_ line: String, to descriptor: Int32) {
        StandardStreams.write(Array((line + "\n").utf8), to: descriptor)
    }
}
