/// A kind of value: it reads the text behind an option, and names the texts that it accepts.
package struct OptionValue<Value> {
    /// Stands for the value in help, such as `N` or `FILE`.
    package let placeholder: String
    /// Completes the sentence "--name must be …", such as `a number from 2 to 15`.
    package let expectation: String
    /// The words that a refusal may suggest for a misspelt one.
    package let words: [String]
    /// Returns nil for a text that is no such value.
    package let read: (String) -> Value?

    package init(
        _ placeholder: String, is expectation: String, words: [String] = [],
        read: @escaping (String) -> Value?
    ) {
        self.placeholder = placeholder
        self.expectation = expectation
        self.words = words
        self.read = read
    }

    /// Reads the value of `option`, or throws the sentence that refuses it.
    package func value(_ text: String, of option: String) throws(OptionError) -> Value {
        if let value = read(text) { return value }
        throw OptionError(
            "\(option) must be \(expectation), not \"\(text)\"\(NearestName.hint(text, in: words))")
    }

    /// One of `values`, by its name.
    package static func choice(_ values: [Value], named name: @escaping (Value) -> String) -> Self {
        let names = values.map(name)
        return Self("NAME", is: "one of \(names.joined(separator: ", "))", words: names) { text in
            values.first { name($0) == text }
        }
    }
}

extension OptionValue where Value: CaseIterable & RawRepresentable<String> {
    /// A case of an enumeration, by its raw value.
    package static func choice(of _: Value.Type) -> Self { choice(Array(Value.allCases)) { $0.rawValue } }
}

extension OptionValue<String> {
    /// Any text.
    package static func text(_ placeholder: String) -> Self { Self(placeholder, is: "a string") { $0 } }
}

extension OptionValue<Int> {
    package static func number(_ range: ClosedRange<Int>) -> Self {
        let bounds: String =
            range.upperBound == .max
            ? "of at least \(range.lowerBound)" : "from \(range.lowerBound) to \(range.upperBound)"
        return Self("N", is: "a number \(bounds)") { text in
            Int(text).flatMap { range.contains($0) ? $0 : nil }
        }
    }

    package static func number(from least: Int) -> Self { number(least...Int.max) }

    /// A number of bytes, with K, M or G for powers of 1024.
    package static var bytes: Self {
        Self("BYTES", is: "a number of bytes, such as 512M or 4G") { ByteSize.bytes($0) }
    }
}

extension OptionValue<[Int]> {
    /// One number or more, with commas between them.
    package static func numbers(_ range: ClosedRange<Int>) -> Self {
        Self("N,N", is: "comma-separated numbers from \(range.lowerBound) to \(range.upperBound)") { text in
            let parts = text.split(separator: ",", omittingEmptySubsequences: false)
            let numbers = parts.compactMap { Int($0) }.filter(range.contains)
            return numbers.count == parts.count ? numbers : nil
        }
    }
}

extension OptionValue<UInt64> {
    package static var seed: Self { Self("N", is: "a number from 0 to \(UInt64.max)") { UInt64($0) } }
}

extension OptionValue<Duration> {
    /// Seconds with a fraction, up to a day, in whole milliseconds.
    package static var seconds: Self {
        Self("S", is: "a number of seconds from 0 to 86400") { text in
            Double(text).flatMap { (0...86_400).contains($0) ? .milliseconds(Int($0 * 1000)) : nil }
        }
    }
}
