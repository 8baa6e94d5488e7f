internal import DiscoveryClientRules
internal import DiscoveryModel

/// The settings of a client: who this program is, and where the registry is.
public struct ClientConfiguration: Sendable {
    /// Addresses of nodes of the registry, as `host:port`. One that is reachable is enough: the
    /// client learns the others from it. Unlike the commands, the library accepts no path in an
    /// address.
    public var nodes: [String]
    /// Whether the nodes are called over TLS. Then `nodes` holds their addresses for TLS.
    public var usesTLS = false
    /// The deployment environment, like `dev`, `uat` or `prod`. Programs only see instances of
    /// their own environment.
    public var env: String
    /// The data centre that this program runs in. Instances in the same one are used first.
    public var zone: String
    /// Passed on to consumers with this program's instances. May be empty.
    public var region = ""
    /// The name of this program's instances, unique among the instances of an app in a zone.
    ///
    /// Unless you set it, each instance is named `MACHINE:PORT` after its first address, and this
    /// is the name of the first of the `registrations`.
    public var hostname: String {
        get { hostname(for: registrations.first?.addresses ?? []) }
        set { givenHostname = newValue }
    }
    private var givenHostname: String?
    private let machine = HostMachine.name
    /// The token that lets the program write its apps, if the registry asks for one. It is
    /// encrypted only with `usesTLS`.
    public var token = ""
    /// The instances that the client keeps registered while it runs. No node of the registry has to
    /// answer at the start.
    public var registrations: [Registration] = []

    /// The time between two renewals. An instance that is not renewed is evicted after its lease:
    /// 90 s, unless the registry's operator has changed it.
    public var renewInterval = Duration.seconds(30)
    /// How long a poll may take. The client asks the node to answer a little earlier. A node holds
    /// a poll for 30 s at most, unless its operator has changed that.
    public var pollTimeout = Duration.seconds(40)
    /// How long any other request may take before the next node is asked. The same limit holds for
    /// the first poll at a node.
    public var requestTimeout = Duration.seconds(3)
    /// About how long the client polls one node before it switches to another one of its zone. So a
    /// node that was restarted gets its share of the clients again.
    public var switchInterval = Duration.seconds(30 * 60)
    /// How long the client waits after it has deregistered the program, so that consumers hear of
    /// it before the program stops serving them.
    public var gracePeriod = Duration.seconds(1)
    /// How long it may take to deregister everything at the end.
    public var leaveTimeout = Duration.seconds(5)
    /// How long the client follows an app that the program does not use: it holds no picker,
    /// iterates no list, and does not call `snapshot(of:)`.
    public var forgetAfter = Duration.seconds(600)
    /// The largest answer that the client accepts from the registry, in bytes.
    public var answerBytesMax = 256 << 20

    /// Creates a configuration. `hostname` says what the instances are called without one.
    public init(nodes: [String], env: String, zone: String, hostname: String? = nil) {
        self.nodes = nodes
        self.env = env
        self.zone = zone
        givenHostname = hostname
    }

    func hostname(for addresses: [String]) -> String {
        givenHostname ?? UsualName.of(addresses: addresses, on: machine)
    }

    /// Creates a configuration from the environment variables that the Go SDK reads.
    ///
    /// These are `DISCOVERY_NODES` (separated by commas), `DEPLOY_ENV`, `ZONE`, `REGION` and
    /// `HOSTNAME`, and also `DISCOVERY_TOKEN`. If the addresses begin with `https://`, the nodes
    /// are called over TLS. Throws `DiscoveryError.misconfigured` if one of the
    /// first three is missing.
    public init(environment: [String: String]) throws {
        func value(_ name: String) -> String { Self.trimmed(environment[name] ?? "") }
        let missing = ["DISCOVERY_NODES", "DEPLOY_ENV", "ZONE"].filter { value($0).isEmpty }
        if !missing.isEmpty {
            throw DiscoveryError.misconfigured(
                "set the environment variables \(missing.joined(separator: ", "))")
        }
        let nodes = value("DISCOVERY_NODES").split(separator: ",").map {
            String($0.filter { !$0.isWhitespace }.replacing(/^http:\/\/|\/+$/, with: ""))
        }
        let prefix = "https://"
        let usesTLS = nodes.allSatisfy { $0.hasPrefix(prefix) }
        self.init(
            nodes: usesTLS ? nodes.map { String($0.dropFirst(prefix.count)) } : nodes,
            env: value("DEPLOY_ENV"), zone: value("ZONE"),
            hostname: value("HOSTNAME").isEmpty ? nil : value("HOSTNAME"))
        self.usesTLS = usesTLS
        region = value("REGION")
        token = value("DISCOVERY_TOKEN")
    }

    /// A secret from a file mostly ends in a line break.
    static func trimmed(_ text: String) -> String {
        String(text.drop(while: \.isWhitespace).reversed().drop(while: \.isWhitespace).reversed())
    }

    /// Whether `node` is a name or an IPv4 address with a port, or an IPv6 address in brackets with
    /// a port.
    private static func isAddress(_ node: String) -> Bool {
        guard let colon = node.lastIndex(of: ":"),
            let port = UInt16(node[node.index(after: colon)...]), port > 0,
            node[node.index(after: colon)...].utf8.allSatisfy({ (0x30...0x39).contains($0) })
        else { return false }
        let host = node[..<colon]
        if host.hasPrefix("["), host.hasSuffix("]") {
            return host.count > 4
                && host.dropFirst().dropLast().allSatisfy { $0.isHexDigit || ":.".contains($0) }
        }
        return !host.isEmpty && host.utf8.allSatisfy(HostName.isNameByte)
    }

    /// Throws `DiscoveryError.misconfigured` with what is wrong.
    func check() throws {
        guard !nodes.isEmpty else {
            throw DiscoveryError.misconfigured(
                "nodes is empty; give the address of at least one registry node")
        }
        for node in nodes {
            guard ClientConfiguration.isAddress(node) else {
                throw DiscoveryError.misconfigured(
                    "nodes has \"\(node)\"; each node must be an address like 10.0.0.1:7171")
            }
        }
        // The error of AsyncHTTPClient would quote the header, and be logged.
        guard Self.trimmed(token).utf8.allSatisfy({ $0 >= 0x20 && $0 != 0x7F }) else {
            throw DiscoveryError.misconfigured("token has a control character, or several lines")
        }
        let longest = Duration.seconds(86_400)
        for (name, time, least) in [
            ("renewInterval", renewInterval, Duration.milliseconds(1)),
            ("pollTimeout", pollTimeout, .milliseconds(1)),
            ("requestTimeout", requestTimeout, .milliseconds(1)),
            ("switchInterval", switchInterval, .milliseconds(1)),
            ("gracePeriod", gracePeriod, .zero), ("leaveTimeout", leaveTimeout, .zero),
            ("forgetAfter", forgetAfter, .zero),
        ] where time < least || time > longest {
            throw DiscoveryError.misconfigured(
                "\(name) is \(time); it must be from \(least) to \(longest)")
        }
        for (name, text) in [("env", env), ("zone", zone), ("hostname", hostname)]
        where text.isEmpty {
            throw DiscoveryError.misconfigured("\(name) is empty")
        }
    }
}
