import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

/// A root, and certificates that it or its descendants have signed. Each has the files NAME and
/// NAME.key.
struct Authority {
    let folder: TemporaryFolder

    init() throws {
        folder = try TemporaryFolder()
        try folder.write("index", "")
        try folder.write("serial", "01")
        try folder.write(
            "ca.cnf",
            """
            [ca]
            default_ca = own
            [own]
            database = index
            serial = serial
            new_certs_dir = .
            default_md = sha256
            policy = any
            copy_extensions = copy
            [any]
            commonName = supplied
            """)
        try openssl("req -x509 \(Self.request("root")) -out root")
    }

    private static func request(_ name: String) -> String {
        "-newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes "
            + "-subj /CN=\(name) -keyout \(name).key"
    }

    subscript(name: String) -> String { folder.path(of: name) }

    func openssl(_ words: String) throws {
        let child = try ChildProcess("/bin/sh", ["-c", "cd \(folder.path) && openssl \(words)"])
        try #require(child.waitForEnd(within: 20) == .exited(0), "\(child.errors.text)")
    }

    func sign(as issuer: String, _ words: String) throws {
        try openssl("ca -config ca.cnf -batch -cert \(issuer) -keyfile \(issuer).key \(words)")
    }

    /// `hours`: when it is valid, from now. `extensions` replace the usual ones.
    func issue(
        _ name: String, by issuer: String, isIssuer: Bool = false, hours: (Int, Int) = (-1, 48),
        extensions: [String]? = nil
    ) throws {
        let purpose = isIssuer ? "basicConstraints=CA:true" : "subjectAltName=IP:127.0.0.1"
        let added = (extensions ?? [purpose]).map { "-addext \($0)" }.joined(separator: " ")
        try openssl("req -new \(Self.request(name)) \(added) -out request")
        let dates = [hours.0, hours.1].map { "$(date -u -d '\($0) hours' +%y%m%d%H%M%SZ)" }
        try sign(
            as: issuer,
            "-in request -notext -startdate \(dates[0]) -enddate \(dates[1]) -out \(name)")
    }

    func join(_ names: [String], as name: String) throws {
        try folder.write(name, names.map(folder.text).joined())
    }

    /// Makes the chain the one that a node with `settings` shows.
    func install(_ chain: String...) throws {
        try join([chain[0] + ".key"], as: "key")
        try join(chain, as: "chain")
    }

    var settings: String {
        "[tls]\nlisten = \"127.0.0.1:0\"\ncertificate = \"\(self["chain"])\"\n"
            + "key = \"\(self["key"])\"\n"
    }

    /// What `discovery nodes` prints as errors; empty if it succeeds.
    func errors(of node: NodeProcess, trusting ca: String, showing own: String? = nil) throws
        -> String
    {
        var environment = ["DISCOVERY_CA": self[ca]]
        environment["DISCOVERY_CERT"] = own.map { self[$0] }
        environment["DISCOVERY_KEY"] = own.map { self[$0 + ".key"] }
        let server = "https://127.0.0.1:\(node.securePort ?? 0)"
        return try FinishedCommand(["nodes", "--server", server], environment).errors
    }
}
