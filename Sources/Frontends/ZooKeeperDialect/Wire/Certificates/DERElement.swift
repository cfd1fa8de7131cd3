/// A value in the form in which certificates are written (DER): a tag, a length, and as many bytes.
struct DERElement {
    static let objectIdentifier: UInt8 = 0x06
    static let sequence: UInt8 = 0x30
    static let set: UInt8 = 0x31

    let tag: UInt8
    let content: ArraySlice<UInt8>
    /// With its tag and length.
    let whole: ArraySlice<UInt8>

    /// Takes the first element off `bytes`; nil where there is none, or its bytes are not all there.
    init?(takenFrom bytes: inout ArraySlice<UInt8>) {
        guard bytes.count >= 2 else { return nil }
        let (start, short) = (bytes.startIndex, Int(bytes[bytes.startIndex + 1]))
        var (length, head) = (short, start + 2)
        if short >= 0x80 {
            // The length of the length. A certificate is not longer than four bytes can say.
            let count = short & 0x7f
            guard (1...4).contains(count), bytes.endIndex - head >= count else { return nil }
            length = bytes[head..<(head + count)].reduce(0) { $0 << 8 | Int($1) }
            head += count
        }
        guard bytes.endIndex - head >= length else { return nil }
        tag = bytes[start]
        content = bytes[head..<(head + length)]
        whole = bytes[start..<(head + length)]
        bytes = bytes[(head + length)...]
    }

    /// What stands in it; nil where that is no list of elements.
    var elements: [DERElement]? {
        var (rest, elements) = (content, [DERElement]())
        while !rest.isEmpty {
            guard let element = DERElement(takenFrom: &rest) else { return nil }
            elements.append(element)
        }
        return elements
    }
}
