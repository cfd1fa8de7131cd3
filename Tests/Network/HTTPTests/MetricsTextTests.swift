import Testing

@testable import HTTP

@Suite("Pages of metrics") struct MetricsTextTests {
    @Test("each family is explained once, before its samples")
    func families() {
        var page = MetricsText(help: { "What \($0) is." })
        page.counter("calls_total", 2, [("kind", "a")])
        page.counter("calls_total", 3, [("kind", "b")])
        page.gauge("ratio", 0.5)
        #expect(
            page.text == """
                # HELP calls_total What calls_total is.
                # TYPE calls_total counter
                calls_total{kind="a"} 2
                calls_total{kind="b"} 3
                # HELP ratio What ratio is.
                # TYPE ratio gauge
                ratio 0.5

                """)
    }

    @Test("a histogram has its buckets and a summary its quantiles")
    func distributions() {
        var page = MetricsText()
        page.histogram("took", bounds: [0.1, 1], counts: [1, 3], count: 4, sum: 2.5, [("peer", "b")])
        page.summary("size", quantiles: [(0.5, 7)], count: 9, sum: nil)
        #expect(
            page.text == """
                # HELP took took
                # TYPE took histogram
                took_bucket{peer="b",le="0.1"} 1
                took_bucket{peer="b",le="1"} 3
                took_bucket{peer="b",le="+Inf"} 4
                took_sum{peer="b"} 2.5
                took_count{peer="b"} 4
                # HELP size size
                # TYPE size summary
                size{quantile="0.5"} 7
                size_count 9

                """)
    }

    @Test("a label's value stays one, whatever it holds")
    func labels() {
        var page = MetricsText()
        page.gauge("up", 1, [("name", "a\"b\\c\nd")])
        #expect(page.text.hasSuffix(#"up{name="a\"b\\c\nd"} 1"# + "\n"))
    }
}
