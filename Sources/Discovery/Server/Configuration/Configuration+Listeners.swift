internal import DiscoveryHTTP
internal import DiscoveryProtocolKit
internal import DiscoveryShared

extension Configuration {
    func loopConfiguration(_ certificate: Certificate?) -> LoopConfiguration {
        var service = ListenerConfiguration(host: listen.host, port: listen.port)
        service.opensLater = true
        var listeners = [service]
        if let admin {
            var listener = ListenerConfiguration(host: admin.host, port: admin.port)
            listener.isReserved = true
            listeners.append(listener)
        }
        if let secure = tls.listen {
            var listener = ListenerConfiguration(host: secure.host, port: secure.port)
            listener.opensLater = true
            listener.certificate = certificate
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
        if !trustedProxies.isEmpty {
            configuration.proxies = TrustedProxies { [trustedProxies] high, low in
                let address = IPAddress(ipv6: UInt128(high) << 64 | UInt128(low))
                return trustedProxies.contains { $0.contains(address) }
            }
        }
        return configuration
    }

    /// For each listener of `loopConfiguration` that speaks HTTP.
    var audiences: [Audience] {
        [.role(.clients)] + (admin == nil ? [] : [.role(.admin)])
            + (tls.listen == nil ? [] : [.role(.clients)])
            + protocols.ownListeners.map { .protocol($0.index) }
    }

    /// Positions in `loopConfiguration`; nil: there is no such listener.
    var adminListener: Int? { admin == nil ? nil : 1 }
    var secureListener: Int? { tls.listen == nil ? nil : 1 + (adminListener ?? 0) }
}
