import Glibc
import SpaceTime
import Testing

@testable import Lab

@Suite struct ConceptPagesTests {
    @Test(
        "the lab has every concept page, each with its answer and an example, and no mark of Markdown is left"
    )
    func pages() throws {
        let path = "/" + #filePath.split(separator: "/").dropLast(4).joined(separator: "/") + "/docs/concepts"
        let folder = try #require(opendir(path))
        defer { closedir(folder) }
        var names: Set<String> = []
        while let entry = readdir(folder) {
            let name = withUnsafeBytes(of: entry.pointee.d_name) {
                String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self)
            }
            if name.hasSuffix(".md"), name != "README.md" { names.insert(String(name.dropLast(3))) }
        }
        #expect(names == Set([RunNotes.Concept].all.map(\.page)))
        for name in names {
            let page = try #require(ConceptPages.answer(name)).body
            let article = try #require(
                page.split(separator: "<article>").last?.split(separator: "</article>").first)
            #expect(article.contains("</h1>\n<p>In short: "), "\(name)")
            #expect(article.contains("<table>") || article.contains("An example"), "\(name)")
            #expect(!["*", "`", "](", "|---"].contains { article.contains($0) }, "\(name)")
        }
    }

    @Test("no file other than a concept page is served")
    func missing() {
        #expect(
            ConceptPages.answer("../lab") == nil && ConceptPages.answer("README") == nil)
    }

    @Test("Markdown's blocks become HTML, and text stays text")
    func markdown() {
        let markdown = Markdown(
            address: { $0 == "x.md" ? "/x" : nil }, command: { $0 == "go" ? "/go?a&b" : nil })
        let text =
            "# <T>\nsee [1,0] and [*x*](x.md), [y](y) in\n3. `<b>`\n\n2. one\n   more\n3. **two**\n\n```sh\ngo\n<\n```"
        #expect(
            markdown.html(text) == """
                <h1>&lt;T&gt;</h1>
                <p>see [1,0] and <a href="/x"><i>x</i></a>, y in 3. <code>&lt;b&gt;</code></p>
                <ol start="2">
                <li>one    more</li>
                <li><b>two</b></li>
                </ol>
                <pre tabindex="0"><code><a href="/go?a&amp;b">go</a>
                &lt;</code></pre>

                """)
    }
}
