/// Tells multicasts apart twice, by color and by dash pattern, so that a diagram also works without color vision.
enum MulticastStyle {
    /// Blue, orange, green, purple, sky blue, black and gold, which also differ in lightness.
    private static let colors: [(light: String, dark: String)] = [
        ("#0061a8", "#5fa8ff"), ("#d55e00", "#ff9442"), ("#008a64", "#2fcf9f"), ("#b8509a", "#ee9bd0"),
        ("#2a9bd4", "#b0e4ff"), ("#24303c", "#f2f5f8"), ("#9c7c00", "#f0e442"),
    ]
    /// There is one more pattern than colors, so that 56 multicasts have different pairs.
    private static let dashes: [String] = [
        "none", "14 4", "3 3", "12 3 3 3", "7 7", "12 3 2 3 2 3", "26 6", "3 3 3 10",
    ]

    /// The style sheet for the classes `multicast0` and up. Colors that a cut gives an arrow take precedence.
    static func rules(count: Int) -> String {
        guard count > 0 else { return "" }
        func rules(_ color: ((light: String, dark: String)) -> String) -> String {
            (0..<count).map { index in
                let value: String = color(colors[index % colors.count])
                return
                    ".message.multicast\(index) { stroke: \(value); stroke-width: 2; stroke-dasharray: \(dashes[index % dashes.count]) } .head.multicast\(index) { fill: \(value) }\n"
            }.joined()
        }
        return "\n\(rules(\.light))@media (prefers-color-scheme: dark) {\n\(rules(\.dark))}"
    }
}
