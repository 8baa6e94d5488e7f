/// The text of `--help`.
struct HelpPage {
    let node: CommandNode
    var columns = 80

    /// The column where explanations begin.
    private static let indent = 26
    /// A narrower terminal breaks the lines itself.
    private static let widthMin = 20
    /// A synopsis with more parameters leaves the optional options out.
    private static let synopsisMax = 12

    var synopsis: String {
        let all = node.declared
        var parts = all.map(\.synopsis)
        if all.count > Self.synopsisMax {
            let needed = all.filter { $0.isRequired || !$0.isNamed }
            parts = needed.isEmpty ? ["<options>"] : ["[<options>]"] + needed.map(\.synopsis)
        }
        if !node.children.isEmpty { parts.append("<subcommand>") }
        return (node.path + parts).joined(separator: " ")
    }

    var text: String {
        let configuration = node.configuration
        let arguments = node.declared.filter { !$0.isNamed }
        let options = node.declared.filter(\.isNamed) + node.builtIn
        var sections = [
            Self.wrap("OVERVIEW: \(configuration.abstract)", to: columns),
            Self.wrap(configuration.discussion, to: columns),
            ["USAGE: \(synopsis)"],
            table("ARGUMENTS", arguments.map { ($0.label, $0.explanation) }),
            table("OPTIONS", options.map { ($0.label, $0.explanation) }),
        ]
        for group in configuration.groups where group.isListed {
            let heading = group.name?.uppercased() ?? "SUBCOMMANDS"
            let commands = group.subcommands.map { $0.configuration }
            sections.append(table(heading, commands.map { ($0.commandName, $0.abstract) }))
        }
        let body = sections.filter { !$0.isEmpty }.joined(separator: [""]).joined(separator: "\n")
        if node.children.isEmpty { return body + "\n" }
        let help = ([node.root.name, "help"] + node.path.dropFirst()).joined(separator: " ")
        return body + "\n\n  See '\(help) <subcommand>' for detailed help."
    }

    private func table(_ heading: String, _ rows: [(label: String, text: String)]) -> [String] {
        if rows.isEmpty { return [] }
        let margin = String(repeating: " ", count: Self.indent)
        return rows.reduce(into: ["\(heading):"]) { table, row in
            let label = "  \(row.label)"
            let lines = Self.wrap(row.text, to: columns - Self.indent).map { margin + $0 }
            if let first = lines.first, label.count < Self.indent {
                table.append(label + first.dropFirst(label.count))
                table += lines.dropFirst()
            } else {
                table += [label] + lines
            }
        }
    }

    /// Breaks lines at spaces. A word that is longer than a line stays whole.
    private static func wrap(_ text: String, to width: Int) -> [String] {
        if text.isEmpty { return [] }
        let width = max(width, widthMin)
        var lines: [String] = []
        for var rest in text.split(separator: "\n", omittingEmptySubsequences: false) {
            while rest.count > width,
                let space = rest.prefix(width).lastIndex(of: " ") ?? rest.firstIndex(of: " ")
            {
                lines.append(String(rest[..<space]))
                rest = rest[space...].dropFirst()
            }
            lines.append(String(rest))
        }
        return lines
    }
}
