import FileAccess
import Glibc

/// Writes the whole text, or as much as the descriptor takes before it fails. `StandardStreams` says what a failure or
/// a blocked reader means for descriptors 1 and 2.
package func writeAll(_ text: String, to descriptor: Int32) { writeAll(Array(text.utf8), to: descriptor) }

package func writeAll(_ bytes: [UInt8], to descriptor: Int32) {
    if descriptor == STDOUT_FILENO || descriptor == STDERR_FILENO {
        return StandardStreams.write(bytes, to: descriptor)
    }
    try? LocalFile.write(bytes, to: descriptor, named: "a pipe or socket")
}
