internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryProtocolKit

extension Configuration {
    func loopConfiguration(_ certificates: NodeTLS?) -> LoopConfiguration {
        var service = ListenerConfiguration(host: listen.host, port: listen.port)
        service.opensLater = true
        var listeners = tls.isOnly ? [] : [service]
        if let admin {
            var listener = ListenerConfiguration(host: admin.host, port: admin.port)
            listener.isReserved = true
            if adminAccess.usesTLS { listener.certificate = certificates?.adminCertificate }
            listeners.append(listener)
        }
        if let secure = tls.listen {
            var listener = ListenerConfiguration(host: secure.host, port: secure.port)
            listener.opensLater = true
            listener.certificate = certificates?.certificate
            listeners.append(listener)
        }
        for (_, endpoint) in protocols.ownListeners {
            listeners.append(ListenerConfiguration(host: endpoint.host, port: endpoint.port))
            listeners[listeners.count - 1].opensLater = true
        }
        if let endpoint = protocols.messageProtocol?.listen {
            listeners.append(ListenerConfiguration(host: endpoint.host, port: endpoint.port))
            listeners[listeners.count - 1].takesMessages = true
        }
        var configuration = LoopConfiguration(listeners: listeners, limits: http)
        configuration.engine = engine
        // A sixteenth. It comes out of the quarter that the `MemoryBudget` leaves, so that evhttp
        // takes no memory away from instances and replies.
        configuration.evhttpBytesMax = memoryMegabytes << 16
        if !trustedProxies.isEmpty {
            configuration.proxies = TrustedProxies { [trustedProxies] high, low in
                let address = IPAddress(ipv6: UInt128(high) << 64 | UInt128(low))
                return trustedProxies.contains { $0.contains(address) }
            }
        }
        return configuration
    }

    /// Throws if the listeners could not start even on free ports.
    func checkListeners(in file: String) throws(ConfigurationProblems) {
        do {
            try loopConfiguration(nil).checkListeners()
        } catch {
            throw ConfigurationProblems("\(file): \(error)")
        }
    }

    /// For each listener of `loopConfiguration` that speaks HTTP.
    var audiences: [Audience] {
        let roles: [ListenerRole?] = [
            tls.isOnly ? nil : .clients, admin.map { _ in .admin },
            tls.listen.map { _ in .clients },
        ]
        return roles.compactMap { $0.map(Audience.role) }
            + protocols.ownListeners.map { .protocol($0.index) }
    }

    /// For each of `audiences`, whether a web page could read it after DNS rebinding, although only
    /// this machine is meant to. Such a page has neither a certificate nor a token.
    var localListeners: [Bool] {
        let isAdminPlain = !adminAccess.usesTLS && !adminAccess.needsToken
        let roles: [Bool?] = [
            tls.isOnly ? nil : listen.isLoopback, admin.map { $0.isLoopback && isAdminPlain },
            tls.listen.map { _ in false },
        ]
        return roles.compactMap { $0 } + protocols.ownListeners.map { $0.1.isLoopback }
    }

    /// The names by which the operator calls this node and its seeds, in lower case.
    var hostNames: Set<String> {
        let addresses = [listen, advertise] + nodes + zones.flatMap(\.nodes)
        return Set((addresses.map(\.host) + [identity.host]).map { $0.lowercased() })
    }

    /// Positions in `loopConfiguration`; nil: there is no such listener.
    var plainListener: Int? { tls.isOnly ? nil : 0 }
    var adminListener: Int? { admin.map { _ in tls.isOnly ? 0 : 1 } }
    var secureListener: Int? {
        tls.listen.map { _ in (tls.isOnly ? 0 : 1) + (admin == nil ? 0 : 1) }
    }

    /// The port of a single protocol has no TLS, and would undo `tls.only`.
    /// The port of `httpServer.addr` is part of the node's name, so the system cannot choose it.
    func checkTLSOnly(_ reader: inout SettingReader) {
        if tls.isOnly, advertise.port == 0 {
            reader.reject(
                "httpServer.addr", found: "\"\(listen)\"",
                allowed: "an address with a port other than 0, because tls.only is true")
        }
        for (index, endpoint) in protocols.ownListeners where tls.isOnly && !endpoint.isLoopback {
            reader.reject(
                "\(type(of: protocols.all[index]).name).listen", found: "\"\(endpoint)\"",
                allowed: "\"\" or an address on loopback, because tls.only is true")
        }
    }
}
