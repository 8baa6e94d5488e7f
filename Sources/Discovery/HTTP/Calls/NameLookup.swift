internal import CDiscoveryResolver
internal import Glibc
internal import Synchronization

/// Looks up the name of a host with getaddrinfo. That blocks, so each look-up has a thread of its
/// own. evdns is not used: it supports neither /etc/hosts nor nsswitch in full, and has had
/// security bugs.
package enum NameLookup {
    private static let threadCount = Atomic(0)
    /// A cluster has fewer names than that. More threads mean that no name server answers.
    private static let threadsMax = 64
    /// EAI_NODATA, which the module map of glibc leaves out.
    private static let noData: Int32 = -5

    /// Calls `completion` on another thread with the IP addresses of the host: none if the name
    /// server says that there is no such name, or that it has no address. False if there is no
    /// thread for it.
    package static func addresses(
        of host: String, completion: @escaping @Sendable (Result<[String], CallFailure>) -> Void
    ) -> Bool {
        start(host, port: 0) { completion(addresses(of: host, in: $0)) }
    }

    /// Blocks, and returns what `addresses(of:completion:)` passes on.
    package static func addresses(of host: String) -> Result<[String], CallFailure> {
        addresses(of: host, in: SocketAddress.lookUp(host, port: 0))
    }

    private static func addresses(
        of host: String, in outcome: Result<[SocketAddress], CallFailure>
    ) -> Result<[String], CallFailure> {
        let empty = [EAI_NONAME, noData].map {
            CallFailure.cannotResolve(reason: unsafe String(cString: gai_strerror($0)))
        }
        return outcome.map { $0.map(\.host) }.flatMapError {
            empty.contains($0) ? confirmAbsence(of: host) : .failure($0)
        }
    }

    /// getaddrinfo reports the result of its last source. With `hosts: files dns myhostname`, as on
    /// RHEL, a failure of the name server therefore looks like an unknown name.
    private static func confirmAbsence(of host: String) -> Result<[String], CallFailure> {
        unsafe discovery_dns_denies(host)
            ? .success([]) : .failure(.cannotResolve(reason: "the name server fails"))
    }

    /// Calls `completion` on another thread. False if there is no thread for it.
    static func start(
        _ host: String, port: UInt16,
        completion: @escaping @Sendable (Result<[SocketAddress], CallFailure>) -> Void
    ) -> Bool {
        if threadCount.load(ordering: .relaxed) >= threadsMax { return false }
        do {
            let thread = try startThread(named: "name-lookup") {
                completion(SocketAddress.lookUp(host, port: port))
                threadCount.subtract(1, ordering: .relaxed)
            }
            threadCount.add(1, ordering: .relaxed)
            pthread_detach(thread)
            return true
        } catch {
            return false
        }
    }
}
