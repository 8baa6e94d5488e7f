import Foundation

/// A Markdown page of the repository, for tests that hold the manual against the code.
package struct ManualPage: Sendable {
    package let path: String
    package let text: String

    package init(_ path: String) throws {
        self.path = path
        text = try String(contentsOf: Repository.root.appending(path: path), encoding: .utf8)
    }

    /// The pages for users. The changelog is left out, because it names what is gone.
    package static func all() throws -> [ManualPage] {
        let docs = try FileManager.default.subpathsOfDirectory(
            atPath: Repository.root.appending(path: "docs").path)
        let paths = docs.filter { $0.hasSuffix(".md") }.map { "docs/\($0)" }.sorted()
        return try (["README.md", "README.zh.md", "SECURITY.md"] + paths).map(ManualPage.init)
    }

    /// The fenced blocks.
    package var blocks: [(language: String, text: String)] {
        text.matches(of: /```(\w*)\n(.*?)```/.dotMatchesNewlines()).map {
            (String($0.1), String($0.2))
        }
    }

    /// What stands in backticks outside the blocks.
    package var spans: [String] {
        text.replacing(/```.*?```/.dotMatchesNewlines(), with: "").codeSpans
    }

    /// The cells of each table row below a heading, without the header rows. Nil: the whole page.
    package func rows(under heading: String? = nil) throws -> [[String]] {
        var lines = text.split(separator: "\n")[...]
        if let heading {
            guard let start = lines.firstIndex(of: "## \(heading)") else {
                throw Failure("\(path) has no heading \(heading)")
            }
            lines = lines[(start + 1)...].prefix { !$0.hasPrefix("## ") }
        }
        var rows: [[String]] = []
        for line in lines where line.hasPrefix("|") {
            if line.hasPrefix("|---") {
                rows.removeLast()
                continue
            }
            let cells = line.split(separator: "|")
            rows.append(cells.map { $0.trimmingCharacters(in: .whitespaces) })
        }
        return rows
    }
}

extension String {
    /// What stands in backticks.
    package var codeSpans: [String] {
        matches(of: /`([^`]+)`/).map { String($0.1).replacing("\n", with: " ") }
    }
}
