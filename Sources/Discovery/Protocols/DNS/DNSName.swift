internal import DiscoveryCore
internal import DiscoveryPlatform

/// Which instances of an app a name stands for.
struct DNSSelection: Equatable, Sendable {
    /// The zone in lower case. Nil: the node's zone.
    var zone: [UInt8]?
    /// The scheme of the address, in lower case. Nil: the first address.
    var scheme: String?
    var tags: [String] = []
    /// In lower case. Nil: any.
    var hostname: String?
    /// Whether Consul's rules apply: instances and weights are those of its HTTP API, and a name
    /// without instances does not exist.
    var isConsul = false
}

/// What a name below one of the node's domains means. Names are read from the right, so that appids
/// may have dots. A label has at most 63 bytes, so an appid with a longer part between two dots has
/// no name.
enum DNSName {
    /// The domain itself.
    case apex
    /// A name that has only other names below it. It exists, or resolvers that ask label by label
    /// would give up there.
    case branch
    case unknown
    /// The target of an SRV record, which spells its address.
    case address(IPAddress)
    /// The most likely reading first.
    case apps([(key: AppKey, selection: DNSSelection)])

    typealias Labels = ArraySlice<[UInt8]>

    /// The nodes of this one's zone. They are the name servers.
    static func nodes(in env: [UInt8], _ selection: DNSSelection = DNSSelection()) -> DNSName {
        apps([([Node.nodesAppID], selection)], in: env)
    }

    /// The apps that the name may mean.
    var apps: [AppKey] { if case .apps(let readings) = self { readings.map(\.key) } else { [] } }

    /// For the one of `apps` that was found, in whatever case.
    func selection(_ view: AppView) -> DNSSelection {
        guard case .apps(let readings) = self else { return DNSSelection() }
        if readings.count == 1 { return readings[0].selection }
        let found = view.app.packed.lowercased
        return readings.first { $0.key.packed.lowercased == found }?.selection ?? DNSSelection()
    }

    /// `[_SCHEME._tcp.]APPID.app[.ZONE.zone][.ENV.env]`, `HEX.addr`, or `ns`.
    init(native labels: Labels, env: [UInt8]) {
        var (rest, env, selection) = (labels, env, DNSSelection())
        if rest.count <= 1 {
            let isBranch = ["app", "addr", "zone", "env"].contains { rest.ends(with: $0) }
            self = rest.isEmpty ? .apex : isBranch ? .branch : .unknown
            if rest.ends(with: "ns") { self = .nodes(in: env) }
            return
        }
        if rest.ends(with: "addr") {
            self = Self.address(rest.dropLast())
            return
        }
        if rest.drop("env") { env = rest.popLast() ?? env }
        if rest.drop("zone") { selection.zone = rest.popLast() }
        guard rest.isEmpty || rest.drop("app") else {
            self = .unknown
            return
        }
        if rest.isEmpty || rest.first?.isTransport == true {
            self = .branch
            return
        }
        if rest.count > 2, rest.dropFirst().first?.isTransport == true {
            selection.scheme = rest.first?.withoutUnderscore
            rest = rest.dropFirst(2)
        }
        self = Self.apps([(rest, selection)], in: env)
    }

    /// `[TAG.]NAME.service[.DC]`, `_NAME._TAG[.service][.DC]`, `NODE.node[.DC]`, `HEX.addr[.DC]`,
    /// or `ns`.
    init(consul labels: Labels, env: [UInt8]) {
        var (rest, selection) = (labels, DNSSelection(isConsul: true))
        if rest.count <= 1 {
            self = rest.isEmpty ? .apex : rest.ends(with: "ns") ? .nodes(in: env) : .branch
            return
        }
        // Newer versions of Consul also spell it `DC.dc`.
        func endsWithKind(_ labels: Labels) -> Bool {
            labels.ends(with: "service") || labels.ends(with: "addr") || labels.ends(with: "node")
                || labels.last?.first == UInt8(ascii: "_")
        }
        if !endsWithKind(rest.dropLast()) && rest.drop("dc") || !endsWithKind(rest) {
            selection.zone = rest.popLast()
        }
        if rest.drop("addr") {
            self = rest.isEmpty ? .branch : Self.address(rest)
            return
        }
        if rest.drop("node") {
            self = Self.node(rest, selection, in: env)
            return
        }
        let isService = rest.isEmpty || rest.drop("service")
        if rest.count == 2, let name = rest.first?.withoutUnderscore,
            let tag = rest.last?.withoutUnderscore
        {
            selection.tags = tag == "tcp" ? [] : [tag]
            self = Self.apps([([Array(name.utf8)], selection)], in: env)
        } else if rest.isEmpty || rest.count == 1 && rest.first?.withoutUnderscore != nil {
            self = .branch
        } else if !isService {
            self = .unknown
        } else {
            self = Self.service(rest, selection, in: env)
        }
    }

    /// Consul's API names the node of a service by its address. Any other name may be one of the
    /// registry's own nodes.
    private static func node(_ labels: Labels, _ selection: DNSSelection, in env: [UInt8])
        -> DNSName
    {
        let name = String(decoding: Array(labels.joined(separator: ".".utf8)), as: UTF8.self)
        if !name.contains("%"), let address = IPAddress(name) { return .address(address) }
        let isEndOfAddress =
            labels.count < 4
            && labels.allSatisfy { UInt8(String(decoding: $0, as: UTF8.self)) != nil }
        if isEndOfAddress { return .branch }
        var selection = selection
        selection.hostname = name
        return nodes(in: env, selection)
    }

    /// To Consul all before the last label is one tag. Appids have dots, so the whole comes first,
    /// and then the name without its first label.
    private static func service(_ labels: Labels, _ selection: DNSSelection, in env: [UInt8])
        -> DNSName
    {
        let tagLengths = labels.count > 2 ? [0, 1, labels.count - 1] : Array(0..<labels.count)
        let readings = tagLengths.map { length in
            var selection = selection
            let tag = labels.prefix(length).joined(separator: ".".utf8)
            selection.tags = length == 0 ? [] : [String(decoding: Array(tag), as: UTF8.self)]
            return (labels.dropFirst(length), selection)
        }
        return apps(readings, in: env)
    }

    private static func apps(_ readings: [(Labels, DNSSelection)], in env: [UInt8]) -> DNSName {
        .apps(
            readings.compactMap { labels, selection in
                var appid: [UInt8] = []
                for label in labels {
                    if !appid.isEmpty { appid.append(UInt8(ascii: ".")) }
                    appid += label
                }
                if selection.isConsul, appid.elementsEqual("consul".utf8) {
                    appid = Node.nodesAppID
                }
                return AppKey(env: env, appid: appid).map { ($0, selection) }
            })
    }

    private static func address(_ labels: Labels) -> DNSName {
        guard labels.count == 1, let digits = labels.first, digits.count == 8 || digits.count == 32,
            digits[0] > UInt8(ascii: "-"),
            let bits = UInt128(String(decoding: digits, as: UTF8.self), radix: 16)
        else { return .unknown }
        return .address(IPAddress(ipv6: digits.count == 8 ? 0xFFFF << 32 | bits : bits))
    }
}

extension ArraySlice<[UInt8]> {
    fileprivate func ends(with label: String) -> Bool {
        last?.holdsSame(as: label.utf8.span) ?? false
    }

    /// Removes the last label if it is this one.
    fileprivate mutating func drop(_ label: String) -> Bool {
        ends(with: label) && popLast() != nil
    }
}

extension [UInt8] {
    fileprivate var isTransport: Bool { elementsEqual("_tcp".utf8) || elementsEqual("_udp".utf8) }

    /// Nil unless the label begins with one.
    fileprivate var withoutUnderscore: String? {
        first == UInt8(ascii: "_") ? String(decoding: dropFirst(), as: UTF8.self) : nil
    }
}
