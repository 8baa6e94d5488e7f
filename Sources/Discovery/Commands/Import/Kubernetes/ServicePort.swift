internal import DiscoveryCore
internal import DiscoveryWire

/// A port of an EndpointSlice. A slice does not keep the order of its Service's ports, so they are
/// ordered by how likely each is the main one.
struct ServicePort: Comparable {
    let name: String
    let number: UInt16
    let scheme: String
    /// The `appProtocol` of a gRPC port that is declared as HTTP, which gives it a second address.
    let alias: String?
    /// Whether the Service names it as its main port.
    let isNamedMain: Bool
    private let role: PortRole
    /// Whether its name or its `appProtocol` is exactly HTTP or gRPC.
    private let isWeb: Bool

    private static let webSchemes = ["http", "https", "grpc", "grpcs"]

    /// Nil for a port without a number, which stands for all. `main`: the name or the number of the
    /// Service's main port. `isOnly`: the Service has no other port.
    init?(_ port: JSONTree, main: String?, isOnly: Bool) {
        guard let number = UInt16(exactly: port["port"].integer), number > 0 else { return nil }
        (self.number, name) = (number, port["name"].text)
        isNamedMain =
            main.map { !$0.isEmpty && [port["name"].text, "\(number)"].contains($0) } == true
        let client = port["protocol"].textIfAny?.lowercased() ?? "tcp"
        role = client == "tcp" ? PortRole(name: name.lowercased()) : .udp
        // As in `kubernetes.io/h2c`.
        let declared = String(port["appProtocol"].text.split(separator: "/").last ?? "")
        let candidates = [declared.lowercased(), name.lowercased(), client]
        let hasAppProtocol = Self.isScheme(declared.lowercased())
        isWeb = candidates.contains(where: Self.webSchemes.contains)
        // Without an `appProtocol`, a port named `web` gets `web://`.
        let plain = candidates.first(where: Self.isScheme) ?? "tcp"
        let isOrdinary = role == .service || isNamedMain || isOnly
        // A client that looks for `http://` must not find a port over UDP or for metrics.
        if role == .udp {
            let other = candidates.first { Self.isScheme($0) && !Self.webSchemes.contains($0) }
            (scheme, alias) = (other ?? "tcp", nil)
        } else if role == .metrics, !isOrdinary, ["http", "https"].contains(plain) {
            (scheme, alias) = (PortRole.metricsPrefix + plain, nil)
        } else if isOrdinary, let named = Self.webScheme(in: name.lowercased()), named != plain,
            // gRPC runs over HTTP/2, so charts declare it as HTTP too.
            !hasAppProtocol
                || named == "grpc" && ["http", "http2", "h2c"].contains(plain)
        {
            (scheme, alias) = (named, hasAppProtocol ? plain : nil)
        } else {
            (scheme, alias) = (plain, nil)
        }
    }

    /// Istio's convention is `grpc-api`, and many charts write `otlp-grpc`.
    private static func webScheme(in name: String) -> String? {
        if name.hasPrefix("grpc-web") { return "http" }
        let words = name.split(separator: "-").map(String.init)
        return [words.first, words.last].compactMap(\.self).first(where: webSchemes.contains)
    }

    private static func isScheme(_ text: String) -> Bool {
        text.first?.isLetter == true
            && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "+-.".contains($0)) }
    }

    static func < (one: ServicePort, other: ServicePort) -> Bool { one.rank < other.rank }

    private var rank: (Int, PortRole, Int, UInt16, String, String) {
        (isNamedMain ? 0 : 1, role, isWeb ? 0 : 1, number, scheme, name)
    }
}
