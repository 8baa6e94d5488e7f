/// Everything a group of loops is started with.
package struct LoopConfiguration: Sendable {
    /// `Request.listener` is a position here. If empty, the loops only make calls.
    package var listeners: [ListenerConfiguration]
    package var limits: HTTPLimits
    /// Nil: there are none.
    package var proxies: TrustedProxies?
    package var memory = MemoryBudget(bytesMax: .max)
    package var engine = HTTPEngine.direct
    /// The memory for evhttp's connections, besides `memory`. While it is full, new connections
    /// take the direct engine.
    package var evhttpBytesMax = Int.max
    /// Costs a system call in each turn. Otherwise a timer may be some milliseconds late.
    var hasPreciseTimers = false

    package init(listeners: [ListenerConfiguration], limits: HTTPLimits = HTTPLimits()) {
        self.listeners = listeners
        self.limits = limits
    }

    /// Throws if the listeners cannot start, even though their ports are free. Binds nothing.
    package func checkListeners() throws(LoopError) {
        func covers(_ one: SocketAddress, _ other: SocketAddress) -> Bool {
            [other.host, "::"].contains(one.host)
                || (one.host == "0.0.0.0" && one.family == other.family)
        }
        var earlier: [SocketAddress] = []
        for listener in listeners {
            let own = try SocketAddress.listening(listener.host, port: listener.port)
            let rivals = earlier.filter { $0.port == own.port && own.port != 0 }
            if rivals.contains(where: { covers($0, own) || covers(own, $0) }) {
                throw LoopError(
                    "listen on \(listener.host) port \(own.port)", "two settings have that port")
            }
            earlier.append(own)
        }
    }
}

/// One address to listen on.
package struct ListenerConfiguration: Sendable {
    /// An IPv4 or IPv6 literal without brackets, or a name, which is resolved at the start.
    package var host: String
    /// The IP address that `host` stands for.
    package var resolvedHost: String {
        do { return try SocketAddress.listening(host, port: port).host } catch { return host }
    }
    /// 0 asks the system for a free port; `LoopGroup.ports` has the one it chose.
    package var port: UInt16
    /// Whether connections are exempt from `connectionsMax` and the other limits on their number
    /// and memory: an operator must get in just when those are reached.
    package var isReserved = false
    /// Whether connections are refused until `LoopHandle.openListeners`. The port is bound at start
    /// all the same, so a taken port is an error at once, and a chosen one is known.
    package var opensLater = false
    /// Whether the port takes messages over UDP and TCP instead of HTTP; see `MessagePort`.
    package var takesMessages = false
    /// Set: clients connect over TLS, and are shown this certificate.
    package var certificate: Certificate?

    package init(host: String, port: UInt16) {
        self.host = host
        self.port = port
    }
}

/// Why a loop could not start.
package struct LoopError: Error, Equatable, CustomStringConvertible {
    package let description: String

    init(_ action: String, errno code: Int32) {
        self.init(action, "\(String(errno: code)) (errno \(code))")
    }

    init(_ action: String, _ reason: String) { description = "cannot \(action): \(reason)" }
}
