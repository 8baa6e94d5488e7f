import Foundation
import TestSupport
import Testing

@Suite struct LogPageTests {
    /// The server's source, with literals that are split over lines joined again.
    private func source() throws -> String {
        let root = Repository.root.appending(path: "Sources/Discovery")
        return try FileManager.default.subpathsOfDirectory(atPath: root.path)
            .filter { $0.hasSuffix(".swift") && $0.contains(/^(Server|Protocols)\//) }
            .map { try String(contentsOf: root.appending(path: $0), encoding: .utf8) }
            .joined().replacing(/"\n *\+ "|\\\n */, with: "")
    }

    @Test func `the lines that the page explains are in the source`() throws {
        let source = try source()
        let lines = try ManualPage("docs/reference/log.md").rows().flatMap { $0[0].codeSpans }
        #expect(lines.count > 20)
        // What the page leaves open, and what the code puts together.
        let variable = /…|by ADDRESS|ADDRESS|FILE|\bN\b|: |^(a write|Consul|Eureka|Envoy|DNS)\s/
        for line in lines {
            for part in line.split(separator: variable) {
                let words = part.trimmingCharacters(in: CharacterSet(charactersIn: " .,:;"))
                #expect(words.isEmpty || source.contains(words), "\(line)")
            }
        }
    }
}
