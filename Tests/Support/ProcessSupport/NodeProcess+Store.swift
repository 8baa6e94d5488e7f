import TestSupport

/// What tests of stores ask of a node.
extension NodeProcess {
    /// Drains the instance for an hour. Returns whether the node says that it has stored the drain.
    @discardableResult
    func drain(_ host: String) throws -> Bool {
        let form = Form.key(host, [("seconds", "3600"), ("reason", "disk"), ("force", "true")])
        let reply = try post("/discovery/drain", form)
        guard try reply.code == 0 else { throw Failure(reply.text) }
        return reply.text.contains(#""stored":true"#)
    }

    var drainedHosts: [String] {
        get throws {
            try get("/discovery/drains").json["data"].list.map { try $0["hostname"].string }
        }
    }

    /// The instances that take traffic.
    var upHosts: [String] {
        get throws {
            let reply = try get("/discovery/fetch?env=dev&appid=demo.app&status=1")
            return try reply.code == -404 ? [] : reply.json["data"].hostnames
        }
    }

    func waitUntilSaved(within seconds: Double = 10) throws {
        if try eventually(within: seconds, { try metric("discovery_store_unsaved") == 0 }) {
            return
        }
        throw Failure("the store does not catch up:\n\(child.errors.text)")
    }
}
