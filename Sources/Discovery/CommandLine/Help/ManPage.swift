/// The man page of a program with all its subcommands, in the macros of man(7).
enum ManPage {
    static func text(of root: CommandNode) -> String {
        let configuration = root.configuration
        var lines = [
            // A date would make two builds of one release differ.
            #".TH \#(root.name.uppercased()) 1 "" "\#(configuration.version ?? root.name)""#,
            // Hyphenation and justification would alter the names of options and keys.
            ".nh", ".ad l",
            ".SH NAME", escaped("\(root.name) - \(configuration.abstract)"),
            ".SH SYNOPSIS", escaped(HelpPage(node: root).synopsis),
            ".SH DESCRIPTION",
        ]
        lines += paragraphs(configuration.discussion).dropFirst()
        lines += [".SH OPTIONS"] + list(root.declared + root.builtIn)
        lines.append(".SH COMMANDS")
        for node in root.subtree.dropFirst() {
            let page = HelpPage(node: node)
            lines += [".SS \(escaped(node.fullName))", escaped(node.configuration.abstract)]
            lines += [".PP", bold(page.synopsis)]
            lines += paragraphs(node.configuration.discussion) + list(node.declared)
        }
        return lines.joined(separator: "\n")
    }

    /// Each line of a discussion begins a line of the page, so examples keep their form.
    private static func paragraphs(_ text: String) -> [String] {
        text.split(separator: "\n\n").flatMap { paragraph in
            let lines = paragraph.split(separator: "\n").map { [escaped(String($0))] }
            return [".PP"] + lines.joined(separator: [".br"])
        }
    }

    private static func list(_ parameters: [Parameter]) -> [String] {
        parameters.flatMap { [".TP", bold($0.label), escaped($0.explanation)] }
    }

    private static func bold(_ text: String) -> String { #"\fB\#(escaped(text))\fR"# }

    /// The leading `\&` keeps a dot from starting a request. Dashes and quotes stay ASCII, so that
    /// examples can be pasted.
    private static func escaped(_ text: String) -> String {
        text.unicodeScalars.reduce(into: #"\&"#) { line, scalar in
            switch scalar {
            case "\\": line += #"\e"#
            case "-": line += #"\-"#
            case "'": line += #"\(aq"#
            case "`": line += #"\(ga"#
            case " "..."~": line.unicodeScalars.append(scalar)
            default:
                let digits = String(scalar.value, radix: 16, uppercase: true)
                line += #"\[u\#("0000".dropLast(digits.count))\#(digits)]"#
            }
        }
    }
}
