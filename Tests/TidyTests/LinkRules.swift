/// Rules about the links in Markdown files, and about the pages that other files name.
enum LinkRules {
    /// Relative links that lead to no file or folder, or to no heading of a Markdown file.
    /// `exists` is asked about paths that are not among `files`: pictures, folders, the licence.
    static func broken(_ files: [SourceFile], exists: (String) -> Bool) -> [Violation] {
        let documents = files.filter { $0.path.hasSuffix(".md") }
        let headings = Dictionary(documents.map { ($0.path, anchors(of: $0)) }) { $1 }
        let paths = Set(files.map(\.path))

        func remedy(for target: Substring, in document: SourceFile) -> String? {
            let name = target.prefix { $0 != "#" }
            let anchor = String(target.dropFirst(name.count + 1))
            guard let path = name.isEmpty ? document.path : resolve(name, in: document.folder),
                paths.contains(path) || exists(path)
            else { return "\(target) leads to no file of the repository: correct the link" }
            guard !anchor.isEmpty, let known = headings[path], !known.contains(anchor) else {
                return nil
            }
            return "\(path) has no heading #\(anchor): correct the link"
        }

        return documents.flatMap { document in
            prose(of: document).flatMap { line in
                relativeTargets(in: line.text).compactMap { remedy(for: $0, in: document) }
                    .map { Violation(path: document.path, line: line.number, remedy: $0) }
            }
        }
    }

    /// Pages that a message, a help text, an alert, a comment or a script of the package names, and
    /// that are not there. A page is named from the repository's root, or from the same folder.
    static func missingPages(_ files: [SourceFile]) -> [Violation] {
        let documents = files.filter { $0.path.hasSuffix(".md") }
        let headings = Dictionary(documents.map { ($0.path, anchors(of: $0)) }) { $1 }
        let shipped = files.filter { file in
            let isShipped = file.isUnder("Sources") || file.isUnder("config") || file.folder == ""
            // The manifest names files relative to each target.
            return isShipped && !file.path.hasSuffix(".md") && file.path != "Package.swift"
        }
        let page = /([\w\/.-]*\w\.md)(\.gz)?(?:#([\w-]+))?/
        return shipped.flatMap { file in
            file.lines.enumerated().filter { $0.element.contains(".md") }.flatMap { index, line in
                line.matches(of: page).compactMap { match -> Violation? in
                    let paths = ["", file.folder].compactMap { resolve(match.1, in: $0) }
                    let isThere = paths.compactMap { headings[$0] }.contains { anchors in
                        match.3.map { anchors.contains(String($0)) } ?? true
                    }
                    // A compressed page is the package's copy.
                    guard !isThere, match.2 == nil else { return nil }
                    return Violation(
                        path: file.path, line: index + 1,
                        remedy: "\(match.0) is no page of the repository: correct the name")
                }
            }
        }
    }

    /// The lines outside of fenced code, numbered from 1.
    private static func prose(of document: SourceFile) -> [(number: Int, text: String)] {
        var isCode = false
        var lines: [(number: Int, text: String)] = []
        for (index, line) in document.lines.enumerated() {
            if line.drop(while: \.isWhitespace).hasPrefix("```") {
                isCode.toggle()
            } else if !isCode {
                lines.append((index + 1, line))
            }
        }
        return lines
    }

    /// The targets of inline links, of link definitions and of HTML attributes, without URLs.
    private static func relativeTargets(in line: String) -> [Substring] {
        let link = /(?:\]\(|^\[[^\]]+\]:\s+|\b(?:href|src|srcset)=")([^\s)"]+)/
        return line.replacing(/`[^`]*`/, with: "code").matches(of: link).map(\.1)
            .filter { $0.prefixMatch(of: /[a-z]+:/) == nil }
    }

    /// The anchors as GitHub makes them: a repeated heading gets -1, -2 and so on.
    private static func anchors(of document: SourceFile) -> Set<String> {
        var counts: [String: Int] = [:]
        var anchors: Set<String> = []
        for line in prose(of: document) {
            guard let title = line.text.wholeMatch(of: /#{1,6} +(.*?) */)?.1 else { continue }
            let anchor = title.replacing(/\]\([^)]*\)/, with: "").lowercased()
                .replacing(" ", with: "-")
                .filter { $0.isLetter || $0.isNumber || $0 == "-" || $0 == "_" }
            let count = counts[anchor, default: 0]
            counts[anchor] = count + 1
            anchors.insert(count == 0 ? anchor : "\(anchor)-\(count)")
        }
        return anchors
    }

    /// The path from the root of the repository; nil if it leaves the repository.
    private static func resolve(_ name: Substring, in folder: String) -> String? {
        var parts = name.hasPrefix("/") ? [] : folder.split(separator: "/")
        for part in name.split(separator: "/") where part != "." {
            if part != ".." {
                parts.append(part)
            } else if parts.popLast() == nil {
                return nil
            }
        }
        return parts.joined(separator: "/")
    }
}
