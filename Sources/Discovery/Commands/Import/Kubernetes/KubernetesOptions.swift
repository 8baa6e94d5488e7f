internal import DiscoveryCommandLine
internal import DiscoveryHTTP
internal import DiscoveryPlatform

/// How to reach the API server. A pod needs none of these.
struct KubernetesOptions: ParsableArguments {
    @Option(
        "url", "Address of the API server. Default: the API server of the importer's own cluster.")
    var api: String?

    @Option("file", "PEM file with the API server's CA.", name: "api-ca") var authority: String?

    @Option("file", "File with a token for the API server. It is read for each request.")
    var apiTokenFile: String?

    private static let account = "/var/run/secrets/kubernetes.io/serviceaccount"

    func connect(namespace: String?, on loop: LoopHandle) throws(CommandFailure) -> KubernetesAPI {
        let server = try server()
        // The pod's own token goes to no other server.
        let own = api == nil ? Self.account : nil
        var authorities: TrustedCAs?
        do {
            if server.isSecure {
                authorities = try TrustedCAs(file: authority ?? own.map { "\($0)/ca.crt" })
            }
        } catch {
            throw .broken("--api-ca: \(error)")
        }
        let connected = KubernetesAPI(
            address: CallAddress(server, authorities), root: server.path, namespace: namespace,
            tokenFile: apiTokenFile ?? own.map { "\($0)/token" }, loop: loop)
        _ = try connected.token()
        return connected
    }

    private func server() throws(CommandFailure) -> ServerAddress {
        if let api {
            // Without a scheme the token would travel in the clear by accident.
            guard api.contains("://"), let server = ServerAddress(url: api), !server.isWildcard
            else {
                throw .broken("--api must be an address like https://10.0.0.1:6443")
            }
            return server
        }
        guard let host = Environment["KUBERNETES_SERVICE_HOST"],
            let port = Environment["KUBERNETES_SERVICE_PORT"].flatMap({ UInt16($0) })
        else { throw .broken("not running in a pod: give --api, --api-ca and --api-token-file") }
        var server = ServerAddress(host: host, port: port)
        server.isSecure = true
        return server
    }
}
