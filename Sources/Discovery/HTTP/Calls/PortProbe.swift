internal import Glibc

/// What an attempt to connect says of a port.
package enum PortState: Sendable {
    case open
    /// The host has answered with a reset, as it does if nothing listens.
    case refused
    /// A time-out, an ICMP message, or an error of this machine.
    case unknown
}

/// Connects to a port, sends nothing, and closes. Loop thread only. Owned by `EventLoop.probes`
/// until it has its result.
@safe final class PortProbe: Socket {
    private let completion: (PortState) -> Void

    fileprivate init(_ loop: EventLoop, completion: @escaping (PortState) -> Void) {
        self.completion = completion
        super.init(loop)
    }

    fileprivate func start(_ address: SocketAddress, timeoutMilliseconds: Int) {
        open(openSocket(family: address.family), wakingWhen: [])
        if descriptor < 0 { return finish(.unknown) }
        // Queues ICMP errors, which would otherwise look like a reset; see `state(after:)`.
        if address.family == AF_INET {
            setOption(descriptor, SOL_IP, IP_RECVERR, 1)
        } else {
            setOption(descriptor, SOL_IPV6, IPV6_RECVERR, 1)
        }
        let code = unsafe address.read { unsafe connect(descriptor, $0, $1) } ? 0 : errno
        if code != EINPROGRESS { return finish(state(after: code)) }
        wake(when: .writable)
        timeLimit = .until(loop.monotonicNanoseconds + UInt64(timeoutMilliseconds) * 1_000_000)
    }

    override func ready() { finish(state(after: connectError)) }

    override func timedOut() { finish(.unknown) }

    /// "Port unreachable" is ECONNREFUSED too, but only a firewall says that of a TCP port.
    private func state(after code: Int32) -> PortState {
        guard code == ECONNREFUSED else { return code == 0 ? .open : .unknown }
        let isICMP = recv(descriptor, nil, 0, Int32(MSG_ERRQUEUE)) >= 0
        return isICMP ? .unknown : .refused
    }

    func finish(_ state: PortState) {
        release()
        loop.later { [completion] in completion(state) }
        loop.probes[ObjectIdentifier(self)] = nil
    }
}

extension EventLoop {
    /// Finds out whether a port is open. `host` is an IP address; a name is never resolved. The
    /// caller limits how many probes there are at once. Loop thread only.
    ///
    /// `completion` is called once, in this thread, and never before `probe` has returned.
    package func probe(
        _ host: String, port: UInt16, timeoutMilliseconds: Int,
        completion: @escaping (PortState) -> Void
    ) {
        preconditionOnLoop()
        guard !hasStopped, let address = SocketAddress.literal(host, port: port) else {
            return later { completion(.unknown) }
        }
        let probe = PortProbe(self, completion: completion)
        probes[ObjectIdentifier(probe)] = probe
        probe.start(address, timeoutMilliseconds: timeoutMilliseconds)
    }
}
