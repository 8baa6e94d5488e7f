internal import DiscoveryCore
internal import DiscoveryShared
internal import DiscoveryWire

/// What the importer needs of an object of `discovery.k8s.io/v1`.
struct EndpointSlice {
    struct Port: Comparable {
        let name: String
        let number: UInt16
        let scheme: String

        /// Nil for a port without a number, which stands for all.
        init?(_ port: JSONTree) {
            guard let number = UInt16(exactly: port["port"].integer), number > 0 else { return nil }
            (self.number, name) = (number, port["name"].text)
            // As in `kubernetes.io/h2c`.
            let declared = port["appProtocol"].text.split(separator: "/").last ?? ""
            let names = [String(declared), name, port["protocol"].text].map { $0.lowercased() }
            scheme = names.first(where: Self.isScheme) ?? "tcp"
        }

        private static func isScheme(_ text: String) -> Bool {
            text.first?.isLetter == true
                && text.allSatisfy {
                    $0.isASCII && ($0.isLetter || $0.isNumber || "+-.".contains($0))
                }
        }

        private static let mainSchemes: Set = ["http", "https", "grpc", "grpcs"]

        /// A slice does not keep the order of its Service's ports.
        static func < (one: Port, other: Port) -> Bool { one.rank < other.rank }

        private var rank: (Int, UInt16, String, String) {
            (Self.mainSchemes.contains(scheme) ? 0 : 1, number, scheme, name)
        }
    }

    struct Member {
        /// The `name` of its slice.
        let slice: String
        let ip: IPAddress
        let ports: [Port]
        let isUp: Bool
    }

    static let label = "discovery.app"
    /// Memory grows with pods times ports. In two IP families, this many ports fill the default of
    /// `registry.addrs_max`.
    static let portsMax = 32

    /// With the namespace.
    let name: String
    var members: [(key: Pod.Key, member: Member)] = []
    /// Why the Service is not imported, or only in part.
    private(set) var problem: String?

    init(_ object: JSONTree, _ naming: PodNaming) {
        let (metadata, endpoints) = (object["metadata"], object["endpoints"].items)
        let (namespace, labels) = (metadata["namespace"].text, metadata["labels"])
        name = "\(namespace)/\(metadata["name"].text)"
        let service = labels["kubernetes.io/service-name"].textIfAny.map { "\(namespace)/\($0)" }
        let (app, all) = (labels[Self.label].text, object["ports"].items.compactMap(Port.init))
        let ports = Array(all.sorted().prefix(Self.portsMax))
        if let cause = Self.obstacle(to: object, app: app, hasPort: !ports.isEmpty) {
            problem = "Service \(service ?? name) is not imported: \(cause)"
            return
        }
        if all.count > ports.count {
            problem = "Service \(service ?? name): only \(ports.count) of its ports are imported"
        }
        for endpoint in endpoints {
            // Kubernetes gives further addresses no meaning.
            guard let ip = IPAddress(endpoint["addresses"].items.first?.text ?? "") else {
                continue
            }
            let pod = endpoint["targetRef"]["name"].textIfAny ?? "\(ip)"
            let key = Pod.Key(
                app: app, zone: naming.zone(for: endpoint["zone"].text),
                hostname: naming.hostname(of: pod, in: namespace))
            let isUp = Self.isUp(endpoint["conditions"])
            members.append((key, Member(slice: name, ip: ip, ports: ports, isUp: isUp)))
        }
    }

    private static func obstacle(to object: JSONTree, app: String, hasPort: Bool) -> String? {
        let bytes = Array(app.utf8)
        if !KeyField.isSound(bytes.span) || [Node.nodesAppID, MachineRecords.appID].contains(bytes)
        {
            return Message.wrong(
                "its label \(label)", JSONTree.text(app).found, mustBe: "the appid of a program")
        }
        if object["addressType"].text == "FQDN" { return "it has names instead of IP addresses" }
        return hasPort || object["endpoints"].items.isEmpty ? nil : "its pods have no port"
    }

    /// With `publishNotReadyAddresses` every pod is `ready`, and only `serving` tells the truth.
    private static func isUp(_ conditions: JSONTree) -> Bool {
        let serving = conditions["serving"] == .null ? conditions["ready"] : conditions["serving"]
        return serving != .boolean(false) && conditions["terminating"] != .boolean(true)
    }
}

/// Gives pods their zones and hostnames, by nothing that changes between two starts.
struct PodNaming {
    let cluster: String
    /// By the zone in Kubernetes.
    var zones: [String: String] = [:]
    var otherZone: String?

    func zone(for own: String) -> String {
        zones[own] ?? otherZone ?? (own.isEmpty ? "default" : own)
    }

    func hostname(of pod: String, in namespace: String) -> String {
        let suffix = ".\(namespace).\(cluster).k8s"
        if pod.utf8.count + suffix.utf8.count <= PackedKey.fieldBytesMax { return pod + suffix }
        return
            "\(pod.prefix(63))-\(String(ByteHash.common.wide(pod.utf8.span), radix: 16))\(suffix)"
    }
}
