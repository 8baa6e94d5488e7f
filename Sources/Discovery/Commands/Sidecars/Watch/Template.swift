internal import DiscoveryPlatform
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// The text of `discovery watch --template`.
struct Template {
    /// The values of an instance that a template can use.
    struct Row: Equatable {
        let words: [String: String]
        let metadata: [String: String]
        /// The host of the address, unless that host is an IP address.
        let hostName: String?

        /// `weight`: the final one. Nil if the instance has no address of the scheme that can be
        /// called.
        init?(app: String, _ instance: API.Instance, weight: Int64, scheme: String) {
            // An address without a scheme serves any, as in Consul's API, but is the last choice.
            let start = "\(scheme.lowercased())://"
            let ends =
                instance.addrs.filter { $0.lowercased().hasPrefix(start) }
                + instance.addrs.filter { !$0.contains("://") && $0.contains(":") }.map {
                    start + $0
                }
            // A scope, as in fe80::1%eth0, is the provider's own, and nginx cannot load it.
            let callable = ends.lazy.compactMap(ServerAddress.init(address:))
            guard let end = callable.first(where: { !$0.host.contains("%") }) else { return nil }
            metadata = Dictionary(instance.metadata.entries.map { ($0.name, $0.value) }) { $1 }
            hostName = IPAddress(end.host) == nil ? end.host : nil
            words = [
                "appid": app, "zone": instance.key.zone, "hostname": instance.key.hostname,
                "version": instance.version,
                "scheme": scheme, "host": end.host.contains(":") ? "[\(end.host)]" : end.host,
                "port": "\(end.port)",
                "weight": "\(weight)",
            ]
        }

        fileprivate func value(of word: String) -> String {
            word.hasPrefix("meta ")
                ? metadata[String(word.dropFirst("meta ".count))] ?? "" : words[word] ?? ""
        }
    }

    /// A line, split at its `{{word}}`s.
    private struct Line {
        var pieces: [(before: Substring, word: String)] = []
        var end: Substring

        init(_ text: Substring) {
            end = text
            while let open = end.firstRange(of: "{{"),
                let close = end[open.upperBound...].firstRange(of: "}}")
            {
                let word = Template.trimmed(end[open.upperBound..<close.lowerBound])
                pieces.append((end[..<open.lowerBound], word))
                end = end[close.upperBound...]
            }
        }

        var words: [String] { pieces.map(\.word) }

        /// The word of a line that holds nothing else, such as `{{end}}`.
        var onlyWord: String? {
            pieces.count == 1 && filled { _ in "" }.allSatisfy(\.isWhitespace) ? words[0] : nil
        }

        func filled(_ value: (String) -> String) -> String {
            var out = ""
            for (before, word) in pieces {
                out += before
                out += value(word)
            }
            return out + end
        }
    }

    private enum Part {
        case line(String)
        /// `index`: among the lists of the app.
        case each(app: String, index: Int)
    }

    static let bytesMax = 1_048_576

    private var parts: [Part] = []
    /// The lines between each `{{each APPID}}` and its `{{end}}`, by app.
    private var lists: [String: [[Line]]] = [:]
    /// The first mistake in the template, with its line.
    private(set) var problem: String?

    private static let words = [
        "appid", "zone", "hostname", "version", "scheme", "host", "port", "weight", "index",
    ]

    init(_ text: String, apps: [String]) {
        var inner: (app: String, lines: [Line])?
        let lines = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        for (index, line) in lines.enumerated() where problem == nil {
            let word = Line(line).onlyWord
            if let word, word.hasPrefix("each ") {
                let app = String(word.dropFirst("each ".count))
                if let inner {
                    note(index, "{{each \(inner.app)}} has no {{end}} before {{\(word)}}")
                }
                if !apps.contains(app) {
                    note(
                        index,
                        "{{\(word)}} names an app that is not watched; add it to the command")
                }
                inner = (app, [])
            } else if word == "end" {
                if let inner {
                    parts.append(.each(app: inner.app, index: lists[inner.app]?.count ?? 0))
                    lists[inner.app, default: []].append(inner.lines)
                } else {
                    note(index, "{{end}} has no {{each APPID}} before it")
                }
                inner = nil
            } else {
                if let mistake = Template.mistake(in: line, isInner: inner != nil) {
                    note(index, mistake)
                }
                if inner == nil { parts.append(.line(String(line))) }
                inner?.lines.append(Line(line))
            }
        }
        if let inner, problem == nil {
            let start = lines.firstIndex { Line($0).onlyWord == "each \(inner.app)" } ?? 0
            note(start, "{{each \(inner.app)}} has no {{end}} after it")
        }
    }

    /// For a line that neither begins nor ends a list.
    private static func mistake(in line: Substring, isInner: Bool) -> String? {
        // Braces without a known word behind them may belong to the file's own format.
        for piece in line.split(separator: "{{", omittingEmptySubsequences: false).dropFirst()
        where !piece.contains("}}") {
            let word = String(piece.drop { $0 == " " }.prefix(while: \.isLetter))
            if (words + ["each", "end", "meta"]).contains(word) {
                return "{{\(word) has no }} behind it"
            }
        }
        for word in Line(line).words {
            let shown = "{{\(Message.quote(word))}}"
            if word == "each" { return "{{each}} needs an app, as in {{each APPID}}" }
            if word == "meta" { return "{{meta}} needs a key, as in {{meta KEY}}" }
            if word == "end" || word.hasPrefix("each ") {
                return "\(shown) must be alone on its line"
            }
            let isKnown = words.contains(word) || word.hasPrefix("meta ")
            switch (isKnown, isInner) {
            case (true, true): continue
            case (true, false): return "\(shown) must be between {{each APPID}} and {{end}}"
            case (false, false): return "\(shown) is unknown; a list begins with {{each APPID}}"
            case (false, true):
                return "\(shown) is unknown; use \(words.joined(separator: ", ")), meta KEY or end"
            }
        }
        return nil
    }

    /// False for a file that is empty, or was cut short.
    var hasList: Bool { !lists.isEmpty }

    func writesHosts(of app: String) -> Bool {
        lists[app]?.joined().contains { $0.words.contains("host") } ?? false
    }

    private mutating func note(_ line: Int, _ sentence: String) {
        problem = problem ?? "line \(line + 1): \(sentence)"
    }

    /// One app's share of the text.
    struct Filled {
        /// For each list of the app; nil if the list has no lines.
        fileprivate var texts: [String?] = []
        /// The instances that were left out because a value of theirs is empty or not safe.
        var leftOut: [String] = []
        /// Whether a list has no instance.
        var isEmpty = false
    }

    /// Nothing listens on port 1 of this address.
    static let refusingHost = "127.0.0.1"

    /// `isRaw`: values are written whatever characters they have. A list without an instance gets
    /// one row whose address refuses, because nginx cannot load an empty upstream.
    func filled(_ app: String, with rows: [Row], scheme: String = "http", isRaw: Bool) -> Filled {
        var filled = Filled()
        for inner in lists[app] ?? [] {
            let used = Set(inner.flatMap(\.words)).sorted()
            var (lines, count) = ([String](), 0)
            for row in rows {
                let odd = used.first { $0 != "index" && !Template.isSafe(row.value(of: $0)) }
                if let odd, !isRaw {
                    let value = row.value(of: odd)
                    let fault =
                        value.isEmpty
                        ? "is empty" : "has forbidden characters: \(Message.shown(value))"
                    filled.leftOut.append(
                        "\(app) \(row.value(of: "hostname")): {{\(odd)}} \(fault)")
                    continue
                }
                count += 1
                lines += inner.map { $0.filled { $0 == "index" ? "\(count)" : row.value(of: $0) } }
            }
            if count == 0 {
                filled.isEmpty = true
                let host = Template.refusingHost
                let known = ["appid": app, "scheme": scheme, "host": host, "hostname": host]
                // A proxy accepts 1 as a port, as a weight and as a name.
                lines = inner.map { $0.filled { known[$0] ?? "1" } }
            }
            filled.texts.append(lines.isEmpty ? nil : lines.joined(separator: "\n"))
        }
        return filled
    }

    /// `filled`: what this template has made of each app.
    func text(with filled: (String) -> Filled?) -> String {
        parts.compactMap { part in
            switch part {
            case .line(let line): line
            case .each(let app, let index): filled(app)?.texts[index]
            }
        }.joined(separator: "\n")
    }

    /// Whether a value is not empty and has no character with a meaning in configuration files.
    /// Providers choose the values, and must not be able to write configuration with them.
    private static func isSafe(_ value: String) -> Bool {
        !value.isEmpty && value.isASCIIName(allowing: "._:/@+%=,-[]")
    }

    /// Without white space at the ends, and with one space behind the first word.
    private static func trimmed(_ text: Substring) -> String {
        let text = String(text).trimmed
        let first = text.prefix { !$0.isWhitespace }
        let rest = text[first.endIndex...].drop(while: \.isWhitespace)
        return rest.isEmpty ? String(first) : "\(first) \(rest)"
    }
}
