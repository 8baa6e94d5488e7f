internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// Finds the route of a request among those of one listener. One for each loop.
final class Router {
    final class Entry {
        let route: HTTPRoute
        /// The route's row in the loop's `RequestCounts`.
        let row: Int
        /// Up to the first parameter.
        fileprivate let path: [UInt8]
        /// From there on.
        private let segments: [(text: [UInt8], parameter: String?)]
        private let takesRest: Bool

        fileprivate init(_ route: HTTPRoute, row: Int) {
            self.route = route
            self.row = row
            let fixed = route.path.prefix { $0 != "{" }
            (path, takesRest) = (Array(fixed.utf8), route.path.hasSuffix("...}"))
            segments = route.path[fixed.endIndex...].split(separator: "/").map { segment in
                let name = String(segment.dropFirst().prefix { $0 != "." && $0 != "}" })
                return (Array(segment.utf8), segment.hasPrefix("{") ? name : nil)
            }
        }

        /// Nil if the path is not of this route. Segments are decoded after the path is split, so a
        /// parameter may hold an escaped slash.
        fileprivate func parameters(in asked: Span<UInt8>) -> Parameters? {
            guard path.holdsSame(as: asked.extracting(first: path.count)) else { return nil }
            var (start, pairs) = (path.count, [(name: String, value: String)]())
            for (index, segment) in segments.enumerated() {
                guard start <= asked.count else { return nil }
                let isRest = takesRest && index == segments.count - 1
                var end = isRest ? asked.count : start
                while end < asked.count, asked[end] != UInt8(ascii: "/") { end += 1 }
                let text = asked.extracting(start..<end)
                if let name = segment.parameter, isRest || !text.isEmpty {
                    pairs.append((name, String(decoding: Percent.decoded(text), as: UTF8.self)))
                } else if !segment.text.holdsSame(as: text) {
                    return nil
                }
                start = end + 1
            }
            return start > asked.count ? Parameters(pairs) : nil
        }
    }

    enum Match {
        case found(Entry, Parameters)
        /// 404 or 405, with the row that counts it.
        case failed(Response, row: Int)
    }

    /// The routes without parameters, by `bucket`.
    private let buckets: [[Entry]]
    private let patterns: [Entry]
    private let errorHeaders: [HTTPHeader]
    private let notFound: Match
    /// A 404 like any other, so that a probe of `/` keeps its result.
    private let root: Match

    private static let bucketCount = 64

    /// `row` gives the row for the name of a route. Traps if two routes have one method and path.
    init(_ routes: [HTTPRoute], errorHeaders: [HTTPHeader], row: (String) -> Int) {
        let requests = routes.flatMap { route in
            let shape = route.path.split(separator: "/", omittingEmptySubsequences: false)
                .map { $0.hasPrefix("{") ? "{}" : $0 }
            return route.methods.map { "\($0) \(shape)" }
        }
        precondition(Set(requests).count == requests.count, "two routes take the same requests")
        let entries = routes.map { Entry($0, row: row($0.name)) }
        var buckets = [[Entry]](repeating: [], count: Self.bucketCount)
        for entry in entries where !entry.route.path.contains("{") {
            let path = entry.path
            buckets[Self.bucket(path.span)].append(entry)
        }
        self.buckets = buckets
        self.errorHeaders = errorHeaders
        patterns = entries.filter { $0.route.path.contains("{") }
        notFound = .failed(Self.error(404, "404 page not found", errorHeaders), row: row("other"))
        let greeting =
            "404 page not found. This is a node of Discovery, a service registry. Its API is "
            + "described at /discovery/openapi.json.\n"
        root = .failed(Self.error(404, greeting, errorHeaders), row: row("other"))
    }

    /// A route without parameters wins over those with them, and of these the first. If no route
    /// has the path, those without parameters are tried again with the path as bilibili nodes clean
    /// it.
    func find(_ method: Method, _ path: Span<UInt8>) -> Match {
        for entry in buckets[Self.bucket(path)]
        where entry.path.holdsSame(as: path) && entry.route.methods.contains(method) {
            return .found(entry, Parameters())
        }
        var matches = literals(path)
        for entry in patterns {
            guard let parameters = entry.parameters(in: path) else { continue }
            if entry.route.isFallback, let tidy = Self.withoutEmptySegments(path) {
                return find(method, tidy.span)
            }
            if entry.route.methods.contains(method) { return .found(entry, parameters) }
            matches.append((entry, parameters))
        }
        if matches.isEmpty {
            let cleaned = PathText.cleaned(path)
            matches = literals(cleaned.span)
        }
        guard let first = matches.first?.entry else { return path.count > 1 ? notFound : root }
        if let match = matches.first(where: { $0.entry.route.methods.contains(method) }) {
            return .found(match.entry, match.parameters)
        }
        var allowed: [String] = []
        for method in matches.flatMap(\.entry.route.methods).map({ $0.rawValue.uppercased() })
        where !allowed.contains(method) { allowed.append(method) }
        let headers = [("Allow", allowed.joined(separator: ", "))] + errorHeaders
        return .failed(Self.error(405, "Method Not Allowed", headers), row: first.row)
    }

    /// Nil if the path has none. A first segment keeps its slash, which a fallback route needs.
    private static func withoutEmptySegments(_ path: Span<UInt8>) -> [UInt8]? {
        let slash = UInt8(ascii: "/")
        let segments = path.copied.split(separator: slash)
        let tidy = segments.flatMap { [slash] + $0 }
        return segments.count > 1 && tidy.count < path.count ? tidy : nil
    }

    private func literals(_ path: Span<UInt8>) -> [(entry: Entry, parameters: Parameters)] {
        var found: [(Entry, Parameters)] = []
        for entry in buckets[Self.bucket(path)] where entry.path.holdsSame(as: path) {
            found.append((entry, Parameters()))
        }
        return found
    }

    /// Paths mostly differ in their length or their end.
    private static func bucket(_ path: Span<UInt8>) -> Int {
        guard path.count >= 2 else { return 0 }
        return (path.count + 7 * Int(path[path.count - 1]) + Int(path[path.count - 2]))
            % bucketCount
    }

    private static func error(_ status: Int, _ text: String, _ headers: [HTTPHeader]) -> Response {
        let head = ResponseHead(
            status: status, contentType: "text/plain", headers: headers, code: .routing(status))
        return Response(head, SharedBody(Array(text.utf8)))
    }
}
