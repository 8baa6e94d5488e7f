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

        fileprivate static func host(_ given: String) throws(ConfigurationProblems) -> String {
            var text = String(given.trimmingPrefix(while: \.isWhitespace))
            while text.last == "." || text.last == " " { text.removeLast() }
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
                    "\(SettingValue.quoted(given)) must be a machine's IP address or host name"
                        + (text.contains(":") ? ", without a port" : ""))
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

    /// The keys that `text(for:in:)` derives from the zones.
    private static let derivedKeys = ["nodes", "env.zone", "env.host", "cluster.advertise"]
    /// The one key that only `discovery init` reads.
    private static let namesKey = "tls.names"
    /// What `install.sh` puts beside a node's configuration.
    private static let carried = ["ca.crt", "node.crt", "node.key", "auth.toml", "cluster.token"]

    init(path: String, text: String) throws(ConfigurationProblems) {
        self.text = text
        file = try ConfigurationFile(path: path, text: text)
        zones = try file.entries.filter(Self.isZone).map { entry throws(ConfigurationProblems) in
            try Zone(name: entry.key, hosts: try Self.hosts(in: entry))
        }
    }

    /// The further names of every certificate.
    func names() throws(ConfigurationProblems) -> [String] {
        let entry = file.entries.first { $0.path.lowercased() == Self.namesKey }
        let given = try entry.map(Self.hosts) ?? []
        do {
            return try given.map(Zone.host)
        } catch {
            throw ConfigurationProblems("\(file.path): \(Self.namesKey): \(error)")
        }
    }

    private static func hosts(in entry: SettingEntry) throws(ConfigurationProblems) -> [String] {
        guard case .list(let items) = entry.value else {
            throw ConfigurationProblems("\(entry.origin): \(entry.path) must be a list of hosts")
        }
        return items.map { if case .string(let text) = $0 { text } else { "\($0)" } }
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
        if let head = lines.firstIndex(where: { start(of: $0).lowercased() == "[zones]" }) {
            let table = lines[(head + 1)...].prefix { !start(of: $0).hasPrefix("[") }
            let end = (table.lastIndex { !start(of: $0).isEmpty } ?? head) + 1
            let old = table.firstIndex { start(of: $0) == zone.name }
            let comment = old.map { " " + lines[$0].drop { $0 != "#" } }.flatMap {
                $0 == " " ? nil : $0
            }
            let line = "\(Self.key(zone.name)) = \(Self.toml(hosts))\(comment ?? "")"
            let new = zone.hosts.isEmpty ? [] : [line[...]]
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
                if own.scheduler.isImplied {
                    throw ConfigurationProblems(
                        "no machine would get the scheduler files beside \(file.path): use "
                            + "discovery schedule set, or put them into a folder on each machine, "
                            + "and name it in scheduler.folder")
                }
                nodes.append(Node(host: host, zone: zone.name, text: text, configuration: own))
            }
        }
        return nodes
    }

    private func text(for host: String, in zone: Zone) throws(ConfigurationProblems) -> String {
        var port = ServerAddress.defaultNode.port
        var shared: [String] = []
        for entry in file.entries where !Self.isZone(entry) {
            let path = entry.path.lowercased()
            try requireFitForMachines(entry)
            if path == Self.namesKey { continue }
            var value = entry.value
            if let given = Self.listener(in: entry) {
                if path == "httpserver.addr" { port = given.address.port }
                let own = ServerAddress(host: Self.bound(at: host), port: given.address.port)
                if !given.hasHost { value = .string("\(own)") }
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

    private func requireFitForMachines(_ entry: SettingEntry) throws(ConfigurationProblems) {
        let path = entry.path.lowercased()
        if Self.derivedKeys.contains(path) {
            throw ConfigurationProblems(
                "\(file.path): remove \(entry.path), which is derived from [zones]")
        }
        // Every user of a machine can read the node's configuration.
        if path == "cluster.token" {
            throw ConfigurationProblems(
                "\(file.path): move the value of cluster.token into the file cluster.token")
        }
        guard case .string(let text) = entry.value, text.hasPrefix("{config}") else { return }
        let name = text.split(separator: "/").dropFirst().first.map(String.init) ?? ""
        if name == "state" || Self.carried.contains(name) { return }
        throw ConfigurationProblems(
            "\(file.path): no machine would get the file of \(entry.path): put it on each machine "
                + "yourself, and give its absolute path")
    }

    /// The source from which a machine's installed file was derived. `names`: of its certificate.
    static func text(behind own: ConfigurationFile, names: [String]) -> String {
        func text(of path: String) -> String {
            let value = own.entries.first { $0.path.lowercased() == path }?.value
            if case .string(let text) = value { return text }
            return ""
        }
        let (host, zone) = (text(of: "env.host"), text(of: "env.zone"))
        var tables: [String: [String]] = [:]
        for entry in own.entries {
            var (table, name, value) = (entry.table, entry.key, entry.value)
            if isZone(entry) || entry.path == "nodes", case .list(let seeds) = value {
                (table, name) = ("zones", isZone(entry) ? name : zone)
                value = .list(seeds.map { address(in: $0).map { .string($0.host) } ?? $0 })
            } else if derivedKeys.contains(entry.path.lowercased()) {
                continue
            } else if let given = listener(in: entry), given.address.host == bound(at: host) {
                value = .string(":\(given.address.port)")
            } else if case .string(let path) = value, path.hasPrefix(ClusterFiles.stateFolder) {
                value = .string("{config}/state" + path.trimmingPrefix(ClusterFiles.stateFolder))
            }
            tables[table, default: []].append("\(key(name)) = \(toml(value))\n")
        }
        let further = names.filter { $0 != host }.map(SettingValue.string)
        if !further.isEmpty {
            tables["tls", default: []].append("names = \(toml(.list(further)))\n")
        }
        return tables.sorted { $0.key < $1.key }
            .map { ($0.isEmpty ? "" : "[\(key($0))]\n") + $1.joined() }.joined(separator: "\n")
    }

    /// A machine often resolves its own name to loopback, so a name is no address to listen on.
    private static func bound(at host: String) -> String {
        IPAddress(host) != nil || host == "localhost" ? host : "::"
    }

    private static func listener(in entry: SettingEntry) -> (address: ServerAddress, hasHost: Bool)?
    {
        guard entry.key.lowercased() == "listen" || entry.path.lowercased() == "httpserver.addr",
            case .string(let text) = entry.value
        else { return nil }
        return ServerAddress(text).map { ($0, !text.hasPrefix(":")) }
    }

    private static func address(in value: SettingValue) -> ServerAddress? {
        if case .string(let text) = value { ServerAddress(text) } else { nil }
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
