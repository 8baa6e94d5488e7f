import CDiscoveryOpenSSL
import DiscoveryPlatform
import TestSupport

/// A node with rights and an audit log. The table `shop` has `token`, and may write `dev/demo.*`.
struct GuardedNode {
    let folder: TemporaryFolder
    let node: NodeProcess
    /// The configuration that the node was started with.
    let settings: String

    static let token = "the-token-of-the-shop"
    static let clusterToken = "the-token-of-the-nodes"
    /// An address of this machine that is not loopback, so a caller from there is no operator.
    static let outside = Machine.current().addresses.first { !$0.contains(":") }

    static func digest(_ token: String) -> String {
        var hash = [UInt8](repeating: 0, count: 32)
        unsafe SHA256(Array(token.utf8), token.utf8.count, &hash)
        return "sha256:" + hash.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
    }

    static func table(_ name: String, token: String) -> String {
        """
        [\(name)]
        tokens = ["\(digest(token))"]
        write = ["dev/demo.*"]

        """
    }

    /// `rights` are further tables of the file with rights, and `more` are further settings.
    init(mode: String = "enforce", rights: String = "", more: String = "", program: String? = nil)
        throws
    {
        folder = try TemporaryFolder()
        try folder.write("auth.toml", Self.table("shop", token: Self.token) + rights)
        settings = """
            cluster.token = "\(Self.clusterToken)"
            auth.mode = "\(mode)"
            auth.file = "\(folder.path(of: "auth.toml"))"
            audit.file = "\(folder.path(of: "audit.log"))"
            \(more)

            """
        node = try NodeProcess(settings, program: program)
    }

    var audit: String { folder.text("audit.log") }

    /// Whether the audit log gets a line that has all these parts.
    func audits(_ parts: String...) -> Bool {
        eventually {
            audit.split(separator: "\n").contains { line in parts.allSatisfy { line.contains($0) } }
        }
    }
}
