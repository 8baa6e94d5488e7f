internal import DiscoveryPlatform

/// The `[tls]` table: a second address, at which the API is served over TLS, and TLS between nodes.
struct TLSSettings: Sendable, Equatable {
    enum Clients: String, CaseIterable {
        /// A client may show a certificate. It can have rights by it.
        case ask
        /// Clients without a certificate are refused.
        case require
    }

    /// nil: nowhere.
    var listen: ServerAddress?
    /// PEM files. Relative paths begin where the node was started.
    var certificate = ""
    var key = ""
    /// The CAs that sign the certificates of clients. Empty: clients need none.
    var clientAuthorities = ""
    var clients = Clients.ask
    /// Whether this node calls the others over TLS, each at the port of `listen`.
    var coversPeers = false
    /// The CAs that sign the certificates of the other nodes. Empty: the CAs that the system
    /// trusts.
    var authorities = ""
    /// Whether `httpServer.addr` stays closed. Its address is still the name of the node.
    var isOnly = false

    /// The files that the node reads.
    var paths: [String] {
        listen == nil
            ? [] : [certificate, key, clientAuthorities, authorities].filter { !$0.isEmpty }
    }

    init() {}

    init(reading reader: inout SettingReader) {
        listen = reader.optionalEndpoint("tls.listen", default: nil)
        certificate = reader.path("tls.certificate")
        key = reader.path("tls.key")
        clientAuthorities = reader.path("tls.client_ca")
        clients = reader.choice("tls.clients", default: clients)
        coversPeers = reader.boolean("tls.peers", default: coversPeers)
        authorities = reader.path("tls.ca")
        isOnly = reader.boolean("tls.only", default: isOnly)
        if isOnly, !coversPeers {
            reader.reject(
                "tls.only", found: "true",
                allowed: "false unless tls.peers is true: other nodes would call the closed port")
        }
        if clients == .require, clientAuthorities.isEmpty {
            reader.reject(
                "tls.client_ca", found: "missing",
                allowed: "the PEM file of the CA that signs the certificates of clients, "
                    + "because tls.clients is \"require\"")
        }
        guard let listen else {
            if coversPeers {
                reader.reject(
                    "tls.peers", found: "true",
                    allowed: "false without tls.listen: nodes call each other at its port")
            }
            return
        }
        if coversPeers, listen.port == 0 {
            reader.reject(
                "tls.listen", found: "\"\(listen)\"",
                allowed: "an address with the port that all nodes have, because tls.peers is true")
        }
        for (name, path) in [("certificate", certificate), ("key", key)] where path.isEmpty {
            reader.reject(
                "tls.\(name)", found: "missing",
                allowed: "the path of a PEM file, because tls.listen is set")
        }
    }
}
