import Glibc
import TestSupport
import Testing

/// A provider in a process of its own. `discovery forward` listens on a port and keeps its
/// connection to a node, as a service with the Go SDK does. Its requests are sent through it.
struct ProviderProcess {
    let host: String
    let process: ForwarderProcess

    /// Returns once `node` has found the port open. `entry`: a proxy in front of the node.
    init(_ host: String, at node: NodeProcess, through entry: String? = nil) throws {
        self.host = host
        process = try ForwarderProcess(to: [entry ?? "127.0.0.1:\(node.port)"])
        let before = try node.probes("open")
        try send("register", Form.register(host, [("addrs", "http://127.0.0.1:\(process.port)")]))
        try send("renew", Form.key(host))
        try #require(try eventually { try node.probes("open") > before })
    }

    func send(_ route: String, _ form: String) throws {
        let request = HTTPRequest.post("/discovery/\(route)", form)
        try #require(try HTTPClient(port: process.port).exchange(request).code == 0)
    }

    func kill() {
        process.child.send(SIGKILL)
        _ = process.child.waitForEnd(within: 10)
    }
}
