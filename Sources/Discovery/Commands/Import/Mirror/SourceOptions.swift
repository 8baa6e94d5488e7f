internal import DiscoveryCommandLine
internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryWire

/// How a mirror proves itself to its source, and the source to the mirror.
struct SourceOptions: ParsableArguments {
    @Option("file", "File with the password of the user in the URL. It is read for each request.")
    var passwordFile: String?

    @Option("file", "PEM file with the source's CA. Default: the system's CAs.") var ca: String?

    /// `variables`: how the names of the source's own variables begin.
    func server(_ kind: String, at url: String, variables: String?) throws(CommandFailure)
        -> SourceServer
    {
        func variable(_ name: String) -> String? { variables.flatMap { Environment[$0 + name] } }
        let (login, rest) = Self.takeLogin(from: url)
        // Without a scheme, a secret would travel in the clear by accident.
        guard rest.contains("://"), !url.contains(",http"), let endpoint = ServerAddress(url: rest),
            !endpoint.isWildcard
        else {
            let found = url.contains("@") ? "another text" : JSONTree.quoted(url)
            throw .broken(
                Message.wrong("the URL", found, mustBe: "one address with http:// or https://"))
        }
        var server = try SourceServer(
            kind, at: endpoint, trusting: try authorities(for: endpoint, variable))
        server.serverName = variable("TLS_SERVER_NAME")
        for (name, reason) in Self.ignoredVariables(at: endpoint) where variable(name) != nil {
            CommandOutput.note("warning: \(variables ?? "")\(name) is ignored: \(reason)")
        }
        guard let pair = login ?? variable("HTTP_AUTH")?[...] else {
            if passwordFile == nil { return server }
            throw .broken("--password-file needs a user in the URL, as in https://USER@host")
        }
        let parts = pair.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
            .map { login == nil ? String($0) : Self.decoded($0) }
        let password = parts.dropFirst().first ?? ""
        server.login = (parts[0], passwordFile.map { .file($0) } ?? .text(password))
        return server
    }

    /// The variables that would change what the `consul` command does with this URL.
    private static func ignoredVariables(at endpoint: ServerAddress) -> [(String, reason: String)] {
        guard endpoint.isSecure else { return [("HTTP_SSL", "only the URL turns TLS on")] }
        return [
            ("CAPATH", "give the CAs in one file, with --ca"),
            ("HTTP_SSL_VERIFY", "the mirror always verifies the certificate"),
        ]
    }

    private func authorities(for endpoint: ServerAddress, _ variable: (String) -> String?)
        throws(CommandFailure) -> TrustedCAs?
    {
        guard endpoint.isSecure else {
            if ca == nil { return nil }
            throw .broken("--ca needs a URL with https://")
        }
        do throws(TLSProblem) {
            let own = variable("CLIENT_CERT").map { ($0, variable("CLIENT_KEY") ?? $0) }
            return try TrustedCAs(file: ca ?? variable("CACERT"), own: own)
        } catch {
            throw .broken("the certificates for the source: \(error)")
        }
    }

    /// What stands between the scheme and the last @, and the URL without it.
    private static func takeLogin(from url: String) -> (login: Substring?, rest: String) {
        guard let start = url.firstRange(of: "://")?.upperBound,
            let end = url[start...].lastIndex(of: "@")
        else { return (nil, url) }
        return (url[start..<end], "\(url[..<start])\(url[end...].dropFirst())")
    }

    private static func decoded(_ text: Substring) -> String {
        String(decoding: Percent.decoded(text.utf8.span), as: UTF8.self)
    }
}
