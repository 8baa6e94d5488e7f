internal import DiscoveryCore
internal import DiscoveryPlatform
internal import DiscoveryWire

/// What the importer needs of an object of `discovery.k8s.io/v1`.
struct EndpointSlice {
    struct Member {
        let ip: IPAddress
        let ports: [ServicePort]
        /// The name of its node in Kubernetes.
        let machine: String?
        let isUp: Bool
    }

    static let label = "discovery.app"
    /// Memory grows with pods times ports. In two IP families, this many ports fill the default of
    /// `registry.addrs_max`.
    static let portsMax = 32

    /// With the namespace.
    let name: String
    let namespace: String
    let app: String
    /// The zones of its pods in Kubernetes.
    private(set) var zones: Set<String> = []
    var members: [(key: ImportKey, member: Member)] = []
    /// Why the Service is not imported, or only in part.
    private(set) var problem: String?

    var part: SourcePart<Member> { SourcePart(name: name, members: members) }

    init(_ object: JSONTree, _ naming: PodNaming) {
        let (metadata, endpoints) = (object["metadata"], object["endpoints"].items)
        let labels = metadata["labels"]
        (namespace, app) = (metadata["namespace"].text, labels[Self.label].text)
        name = "\(namespace)/\(metadata["name"].text)"
        let owner = labels["kubernetes.io/service-name"].textIfAny ?? metadata["name"].text
        let service = "\(namespace)/\(owner)"
        let (main, items) = (labels[PortRole.mainKey].textIfAny, object["ports"].items)
        let all = items.compactMap { ServicePort($0, main: main, isOnly: items.count == 1) }
        let ports = Array(all.sorted().prefix(Self.portsMax))
        if let cause = Self.obstacle(to: object, app: app, hasPort: !ports.isEmpty) {
            problem = "Service \(service) is not imported: \(cause)"
            return
        }
        if all.count > ports.count {
            problem = "Service \(service): only \(ports.count) of its ports are imported"
        } else if let main, ports.first?.isNamedMain == false {
            problem =
                "Service \(service): its label \(PortRole.mainKey) is "
                + "\(JSONTree.text(main).found), which names none of its ports or target ports"
        }
        for endpoint in endpoints {
            // Kubernetes gives further addresses no meaning.
            guard let ip = IPAddress(endpoint["addresses"].items.first?.text ?? "") else {
                continue
            }
            let pod = endpoint["targetRef"]["name"].textIfAny ?? "\(ip)"
            let key = ImportKey(
                app: app, zone: naming.zone(for: endpoint["zone"].text),
                hostname: naming.hostname(of: pod, in: namespace))
            let isUp = PodReadiness.isUp(endpoint["conditions"])
            let machine = endpoint["nodeName"].textIfAny.flatMap { $0.isEmpty ? nil : $0 }
            members.append(
                (key, Member(ip: ip, ports: ports, machine: machine, isUp: isUp)))
            zones.insert(endpoint["zone"].text)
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
}
