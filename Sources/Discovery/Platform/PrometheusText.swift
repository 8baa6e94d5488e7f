internal import DiscoveryWire

/// Builds the text exposition format of Prometheus, version 0.0.4.
///
/// A family gets its HELP and TYPE lines once, however often it is added to. Families are written
/// in the order of their names and samples in the order of their labels, so equal states give
/// equal bytes.
package struct PrometheusText {
    /// The content type of `/metrics`.
    package static let contentType = "text/plain; version=0.0.4; charset=utf-8"

    /// Label names with their values, in the order in which they are written.
    package typealias Labels = KeyValuePairs<String, String>

    private enum Kind: String {
        case counter, gauge, histogram
    }

    private struct Family {
        var kind: Kind
        var help: String
        /// Lines by the labels that they begin with.
        var samples: [(labels: ExactName, lines: String)] = []
    }

    private var families: [String: Family] = [:]

    package init() {}

    /// Adds a value that only ever grows. By convention its name ends in `_total`.
    package mutating func counter(
        _ name: String, help: String, labels: Labels = [:], _ value: UInt64
    ) {
        let labels = Self.text(labels)
        add(name, .counter, help, labels, "\(name)\(Self.braces(labels)) \(value)\n")
    }

    /// Adds a time that only ever grows. By convention its name ends in `_seconds_total`.
    package mutating func counter(_ name: String, help: String, nanoseconds: UInt64) {
        add(name, .counter, help, "", "\(name) \(Self.seconds(nanoseconds))\n")
    }

    /// Adds a value that goes up and down.
    package mutating func gauge(_ name: String, help: String, labels: Labels = [:], _ value: Int) {
        let labels = Self.text(labels)
        add(name, .gauge, help, labels, "\(name)\(Self.braces(labels)) \(value)\n")
    }

    /// Adds latencies, in seconds. By convention the name ends in `_seconds`.
    package mutating func histogram(
        _ name: String, help: String, labels: Labels = [:], _ histogram: LatencyHistogram
    ) {
        let labels = Self.text(labels)
        let prefix = labels.isEmpty ? "" : labels + ","
        var lines = ""
        for bucket in histogram.cumulative {
            let bound = Self.seconds(bucket.boundNanoseconds)
            lines += "\(name)_bucket{\(prefix)le=\"\(bound)\"} \(bucket.count)\n"
        }
        lines += "\(name)_bucket{\(prefix)le=\"+Inf\"} \(histogram.count)\n"
        let sum = Self.seconds(histogram.sumNanoseconds)
        lines += "\(name)_sum\(Self.braces(labels)) \(sum)\n"
        lines += "\(name)_count\(Self.braces(labels)) \(histogram.count)\n"
        add(name, .histogram, help, labels, lines)
    }

    package var text: String {
        var text = ""
        for (name, family) in families.sorted(by: { $0.key < $1.key }) {
            text += "# HELP \(name) \(Self.escaped(family.help, quotes: false))\n"
            text += "# TYPE \(name) \(family.kind.rawValue)\n"
            let ordered = family.samples.sorted { $0.labels < $1.labels }
            precondition(
                zip(ordered, ordered.dropFirst()).allSatisfy { $0.labels != $1.labels },
                "a metric has the same labels twice")
            for sample in ordered { text += sample.lines }
        }
        return text
    }

    private mutating func add(
        _ name: String, _ kind: Kind, _ help: String, _ labels: String, _ lines: String
    ) {
        precondition(Self.isName(name, colons: true), "a metric has a name that Prometheus refuses")
        precondition(families[name]?.kind ?? kind == kind, "a metric is used as two kinds")
        families[name, default: Family(kind: kind, help: help)].samples.append(
            (labels.exact, lines))
    }

    private static func braces(_ labels: String) -> String {
        labels.isEmpty ? "" : "{\(labels)}"
    }

    private static func text(_ labels: Labels) -> String {
        labels.map { name, value in
            precondition(isName(name, colons: false), "a label has a name that Prometheus refuses")
            return "\(name)=\"\(escaped(value, quotes: true))\""
        }.joined(separator: ",")
    }

    /// Escapes backslashes and line feeds, and quotes if the text stands in quotes.
    private static func escaped(_ text: String, quotes: Bool) -> String {
        guard text.utf8.contains(where: #"\"\#n"#.utf8.contains) else { return text }
        var escaped = ""
        for scalar in text.unicodeScalars {
            switch scalar {
            case "\\": escaped += "\\\\"
            case "\n": escaped += "\\n"
            case "\"" where quotes: escaped += "\\\""
            default: escaped.unicodeScalars.append(scalar)
            }
        }
        return escaped
    }

    /// Nanoseconds as decimal seconds, without rounding and without trailing zeros.
    package static func seconds(_ nanoseconds: UInt64) -> String {
        let whole = nanoseconds / 1_000_000_000
        var fraction = nanoseconds % 1_000_000_000
        guard fraction > 0 else { return "\(whole)" }
        var digits = 9
        while fraction % 10 == 0 {
            fraction /= 10
            digits -= 1
        }
        let text = String(fraction)
        return "\(whole)." + String(repeating: "0", count: digits - text.count) + text
    }

    private static func isName(_ name: String, colons: Bool) -> Bool {
        name.isASCIIName(allowing: colons ? "_:" : "_") && name.first?.isNumber == false
    }
}
