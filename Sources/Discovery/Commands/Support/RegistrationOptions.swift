internal import DiscoveryCommandLine
internal import DiscoveryCore
internal import DiscoveryWire

/// The flags that `register` and `run` share. Checks and the lease become metadata.
struct RegistrationOptions: ParsableArguments {
    @Option("text", "Version of the program. Default: none.", name: "app-version") var version = ""

    @Option("key=value", "Metadata, like weight=20. Repeat the flag for each key. Default: none.")
    var meta: [Pair] = []

    @Option(
        "target",
        """
        Health check that the registry makes. Give a URL (http, https, grpc, grpcs or tcp), or \
        a TTL like ttl=30s. To check the instance's own address, give only a path like \
        /health, or the word grpc or tcp. Options may follow: "/health interval=5s timeout=1s \
        failures=3". Repeat the flag for each check.
        """)
    var check: [String] = []

    @Option(
        "time",
        """
        How long the instance stays registered without a renewal, from 5s to 1h. Default: the \
        node's registry.lease_seconds.
        """)
    var lease: String?

    /// Only HTTP has a form that is known here. Nodes split addresses at commas.
    private static func isMistyped(_ addresses: String) -> Bool {
        addresses.split(separator: ",").contains { address in
            guard ["http://", "https://"].contains(where: address.lowercased().hasPrefix) else {
                return false
            }
            if address.contains(where: \.isWhitespace) { return true }
            let host = URLParts(Array(address.utf8)).map {
                String(decoding: $0.host, as: UTF8.self)
            }
            return ["", "0.0.0.0", "::"].contains(host ?? "")
        }
    }

    /// The metadata of these flags and of `extra`, and the checks and lease that it declares.
    /// Throws if a node would refuse it.
    func declare(
        _ extra: [Pair] = [], addresses: [String]
    ) throws(CommandFailure) -> (metadata: [Pair], declared: Declarations) {
        if let address = addresses.first(where: Self.isMistyped) {
            let allowed = "an address like \"http://10.0.0.1:8080\""
            throw .broken(Message.wrong("--addr", "\"\(address)\"", mustBe: allowed))
        }
        var pairs = meta + extra
        if let lease {
            pairs.append(Pair(key: Declarations.leaseKey, value: TimeArgument.forNodes(lease)))
        }
        for (index, value) in check.enumerated() {
            let key = Declarations.checkKey(at: index)
            pairs.append(Pair(key: key, value: value))
        }
        // An empty value, as of a variable that is not set, would declare nothing.
        if lease == "" || check.contains("") { throw .broken("--check and --lease need a value") }
        let declared = Declarations(
            metadata: pairs.map { .init(key: Array($0.key.utf8), value: Array($0.value.utf8)) },
            addresses: addresses.map { Array($0.utf8) })
        if let problem = declared.problem { throw .broken(problem) }
        return (pairs, declared)
    }
}
