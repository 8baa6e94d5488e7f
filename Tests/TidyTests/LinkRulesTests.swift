import Testing

/// The rule about links finds the broken ones, and only those.
@Suite struct LinkRulesTests {
    private let others = [
        SourceFile(path: "config/a.toml", text: "[x](not-markdown.md)"),
        SourceFile(
            path: "docs/b.md",
            text: """
                # An app's `fetch/all`, [linked](../config/a.toml)
                ## Twice
                ## Twice
                ## Swift 程序
                ```sh
                # a comment
                ```
                """),
    ]

    private func broken(_ text: String) -> [Violation] {
        LinkRules.broken(others + [SourceFile(path: "docs/guides/a.md", text: text)]) {
            ["docs/picture.png", "config"].contains($0)
        }
    }

    @Test func `links to files, folders and headings pass`() {
        let text = """
            # Here
            [a](#here) [b](../b.md) [c](./../../config/a.toml#L1) [d](../../config/ "title")
            [e](../b.md#an-apps-fetchall-linked) [f](../b.md#twice-1) [g](/docs/b.md#swift-程序)
            <img src="../picture.png"> [h](https://example.org/gone.md#gone)
            """
        #expect(broken(text) == [])
    }

    @Test func `pages that other files name are found if they are missing`() {
        let text = """
            # docs/b.md and docs/b.md#twice say why. See ../docs/b.md.
            summary: See docs/gone.md.
            runbook: docs/b.md#gone
            """
        let files = [others[1], SourceFile(path: "config/alerts.yml", text: text)]
        #expect(LinkRules.missingPages(files).map(\.line) == [2, 3])
    }

    @Test func `links to missing files are found`() {
        let text = """
            [a](b.md)
            [fine](../b.md) and [`code`](../B.md)
            <source srcset="picture.png">
            [name]: gone.md
            [outside](../../../config/a.toml)
            """
        #expect(broken(text).map(\.line) == [1, 2, 3, 4, 5])
    }

    @Test func `links to missing headings are found`() {
        let text = "[a](#twice)\n[b](../b.md#twice-2)\n[c](../b.md#a-comment)"
        #expect(broken(text).map(\.line) == [1, 2, 3])
        #expect(
            broken(text).last?.remedy == "docs/b.md has no heading #a-comment: correct the link")
    }

    @Test func `code holds no links`() {
        #expect(broken("`a[0](gone)`\n  ```\n  a[0](gone)\n  ```\n[a](gone)").map(\.line) == [5])
    }
}
