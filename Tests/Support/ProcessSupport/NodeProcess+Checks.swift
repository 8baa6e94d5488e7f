extension NodeProcess {
    static let allowsLoopback = "[checks]\nallow = [\"127.0.0.1\"]\n"

    func register(_ host: String, at address: String, check: String) throws -> HTTPReply {
        try register(host, [("addrs", address), ("metadata", #"{"discovery.check":"\#(check)"}"#)])
    }

    /// Why the only instance of demo.app fails its check; empty if it passes.
    func mark() throws -> String {
        let text = try get(Self.fetch("demo.app")).text
        return text.firstMatch(of: /"discovery.health":"([^"]*), seen by/).map { String($0.1) }
            ?? ""
    }

    func probes(_ result: String) throws -> Int {
        try metric("discovery_probes_total", ["result": result])
    }
}
