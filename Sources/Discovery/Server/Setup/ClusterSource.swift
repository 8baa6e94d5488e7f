internal import DiscoveryCore
internal import DiscoveryPlatform

/// The one configuration of a cluster, from which the file of each node is derived. Its `[zones]`
/// lists the hosts of all nodes.
struct ClusterSource {
    struct Zone: Equatable {
        let name: String
        /// In lower case, and IP addresses in their shortest form.
        let hosts: [String]

        init(name: String, hosts: [String]) throws(ConfigurationProblems) {
            try ClusterSource.check(name, isNameOf: "a zone")
            self.name = name
            self.hosts = try hosts.map(Self.host)
        }

        private static func host(_ text: String) throws(ConfigurationProblems) -> String {
            let bare =
                text.first == "[" && text.last == "]" ? text.dropFirst().dropLast() : text[...]
            if let address = IPAddress(String(bare)), address.bits != 0, !text.contains("%") {
                return address.description
            }
            let labels = text.split(separator: ".", omittingEmptySubsequences: false)
            guard text.utf8.allSatisfy(HostName.isNameByte), text.utf8.count <= 253,
                labels.allSatisfy({ !$0.isEmpty && $0.first != "-" }),
                labels.last?.allSatisfy(\.isNumber) == false
            else {
                throw ConfigurationProblems(
                    "\(SettingValue.quoted(text)) must be a machine's IP address or host name, "
                        + "without a port")
            }
            return text.lowercased()
        }
    }

    struct Node {
        let host: String
        let zone: String
        /// The node's `discovery.toml`.
        let text: String
        let configuration: Configuration
    }

    let text: String
    let zones: [Zone]
    private let file: ConfigurationFile

    /// Keys whose address gets the node's host if it has only a port.
    private static let listeners = ["httpserver.addr", "tls.listen", "admin.listen"]

    init(path: String, text: String) throws(ConfigurationProblems) {
        self.text = text
        file = try ConfigurationFile(path: path, text: text)
        zones = try file.entries.filter(Self.isZone).map { entry throws(ConfigurationProblems) in
            guard case .list(let items) = entry.value else {
                throw ConfigurationProblems("\(path): \(entry.path) must be a list of hosts")
            }
            let hosts = items.map { if case .string(let text) = $0 { text } else { "\($0)" } }
            return try Zone(name: entry.key, hosts: hosts)
        }
    }

    /// Such names become parts of file names and of scripts.
    static func check(_ name: String, isNameOf what: String) throws(ConfigurationProblems) {
        if !name.isEmpty, name.utf8.allSatisfy(HostName.isNameByte) { return }
        throw ConfigurationProblems(
            "\(SettingValue.quoted(name)) cannot be the name of \(what): use letters, digits, "
                + "\".\", \"-\" and \"_\"")
    }

    /// Replaces the zone's line, or removes it for a zone without hosts. The parser judges the
    /// edit, so that an unusual layout cannot mislead it.
    func setting(_ zone: Zone) throws(ConfigurationProblems) -> ClusterSource {
        if zones.contains(zone) { return self }
        if zone.hosts.isEmpty, !zones.contains(where: { $0.name == zone.name }) {
            throw ConfigurationProblems("\(file.path) has no zone \(zone.name) to remove")
        }
        var lines = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        func start(of line: Substring) -> String {
            String(line.prefix { $0 != "=" && $0 != "#" }.filter { !" \t\"'".contains($0) })
        }
        let hosts = SettingValue.list(zone.hosts.map { .string($0) })
        let new = zone.hosts.isEmpty ? [] : ["\(Self.key(zone.name)) = \(Self.toml(hosts))"[...]]
        if let head = lines.firstIndex(where: { start(of: $0).lowercased() == "[zones]" }) {
            let table = lines[(head + 1)...].prefix { !start(of: $0).hasPrefix("[") }
            let end = (table.lastIndex { !start(of: $0).isEmpty } ?? head) + 1
            let old = table.firstIndex { start(of: $0) == zone.name }
            lines.replaceSubrange(old.map { $0..<$0 + 1 } ?? end..<end, with: new)
        }
        let refusal = ConfigurationProblems(
            "\(file.path): [zones] is written in an unusual way: edit the file instead of --zone")
        let edited: ClusterSource
        do {
            edited = try ClusterSource(path: file.path, text: lines.joined(separator: "\n"))
        } catch {
            throw refusal
        }
        guard edited.zones.first(where: { $0.name == zone.name })?.hosts ?? [] == zone.hosts
        else { throw refusal }
        return edited
    }

    /// Throws if a node would refuse its file.
    func nodes() throws(ConfigurationProblems) -> [Node] {
        var nodes: [Node] = []
        for zone in zones {
            for host in zone.hosts {
                if nodes.contains(where: { $0.host == host }) {
                    throw ConfigurationProblems("\(host) is listed twice")
                }
                let text = try text(for: host, in: zone)
                let own = try Configuration.load(
                    file: try ConfigurationFile(path: file.path, text: text),
                    flags: ConfigurationFlags(), environment: ConfigurationEnvironment([:]),
                    machine: .current()
                ).configuration
                try own.checkListeners(in: file.path)
                nodes.append(Node(host: host, zone: zone.name, text: text, configuration: own))
            }
        }
        return nodes
    }

    private func text(for host: String, in zone: Zone) throws(ConfigurationProblems) -> String {
        var port = ServerAddress.defaultNode.port
        var shared: [String] = []
        // A machine often resolves its own name to loopback, so a name is no address to listen on.
        let bound = IPAddress(host) != nil || host == "localhost" ? host : "::"
        for entry in file.entries where !Self.isZone(entry) {
            let path = entry.path.lowercased()
            if ["nodes", "env.zone", "env.host", "cluster.advertise"].contains(path) {
                throw ConfigurationProblems(
                    "\(file.path): remove \(entry.path), which is derived from [zones]")
            }
            // Every user of a machine can read the node's configuration.
            if path == "cluster.token" {
                throw ConfigurationProblems(
                    "\(file.path): move the value of cluster.token into the file cluster.token")
            }
            var value = entry.value
            if Self.listeners.contains(path), case .string(let text) = value,
                let given = ServerAddress(text)
            {
                if path == Self.listeners[0] { port = given.port }
                let own = ServerAddress(host: bound, port: given.port)
                if text.hasPrefix(":") { value = .string("\(own)") }
            }
            let names = [entry.table.lowercased(), entry.key].filter { !$0.isEmpty }.map(Self.key)
            shared.append("\(names.joined(separator: ".")) = \(Self.toml(value))")
        }
        let seeds = zones.filter { !$0.hosts.isEmpty }.map {
            let list = SettingReader.text($0.hosts.map { ServerAddress(host: $0, port: port) })
            return "\($0 == zone ? "nodes" : "zones.\(Self.key($0.name))") = \(list)"
        }
        let own = [
            "env.zone = \"\(zone.name)\"", "env.host = \"\(host)\"",
            "cluster.advertise = \"\(ServerAddress(host: host, port: port))\"",
        ]
        return (seeds + own + shared).map { $0 + "\n" }.joined()
    }

    private static func isZone(_ entry: SettingEntry) -> Bool {
        entry.table.lowercased() == "zones"
    }

    private static func key(_ name: String) -> String {
        name.utf8.allSatisfy(HostName.isNameByte) && !name.contains(".")
            ? name : SettingValue.quoted(name)
    }

    private static func toml(_ value: SettingValue) -> String {
        switch value {
        case .string(let text): SettingValue.quoted(text)
        case .list(let items): "[\(items.map(toml).joined(separator: ", "))]"
        case .integer, .boolean, .day: value.description
        // No setting takes such a value, so the stand-in only has to be refused by its key.
        case .table, .other: "{}"
        }
    }
}
