import Glibc
import TestSupport

@testable import ProcessSupport

/// A network namespace with loopback and a firewall. Needs root, nftables and iproute2.
struct PrivateNetwork {
    private static let nft = "/usr/sbin/nft"
    private static let ip = "/usr/sbin/ip"

    static var isAvailable: Bool {
        let script = "\(ip) link set lo up && \(nft) add table inet test"
        do {
            try run("/usr/bin/unshare", ["--net", "/bin/sh", "-c", script])
            return true
        } catch {
            return false
        }
    }

    /// Moves this thread into a new namespace, and with it the sockets, threads and processes that
    /// it makes. So use it only in an exit test.
    init() throws {
        // CLONE_NEWNET and the function are not in the module map of glibc.
        typealias Unshare = @convention(c) (Int32) -> Int32
        guard let symbol = unsafe dlsym(nil, "unshare"),
            unsafe unsafeBitCast(symbol, to: Unshare.self)(0x4000_0000) == 0
        else { throw Failure("no network namespace: errno \(errno)") }
        try Self.run(Self.ip, ["link", "set", "lo", "up"])
        try Self.run(Self.nft, ["add table inet test"])
        try Self.run(Self.nft, ["add chain inet test input { type filter hook input priority 0; }"])
    }

    /// `verdict`: what nftables is to do with the packets to this port.
    func filter(port: UInt16, _ verdict: String) throws {
        try Self.run(Self.nft, ["add rule inet test input tcp dport \(port) \(verdict)"])
    }

    private static func run(_ program: String, _ arguments: [String]) throws {
        let child = try ChildProcess(program, arguments)
        guard child.waitForEnd(within: 10) == .exited(0) else {
            throw Failure("\(program) failed: \(child.errors.text)")
        }
    }
}
