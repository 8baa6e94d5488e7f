internal import DiscoveryConsul
internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryWire

/// The reads of one data centre of Consul. All go to its leader, so none is stale.
struct ConsulAPI: Sendable {
    /// What the token sees of one service.
    struct Listing {
        var index: Int64
        var copies: [CopyRules.Copy] = []
        var machines: Set<String> = []
        var problems: [String] = []
        /// Whether Consul lists no instance, not even one that cannot be mirrored.
        var isEmpty = true
        /// Why there may be more instances.
        var obstacle: String?
        /// Nil after a failure, since which Consul may have lost its data.
        var readAt: Instant? = Clocks.now.monotonic

        var afterFailure: Listing {
            var listing = self
            (listing.index, listing.readAt) = (0, nil)
            return listing
        }
    }

    let server: SourceServer
    let datacenter: String
    /// The namespace and the partition of Consul Enterprise, as parameters.
    let tenancy: NameValuePairs

    static let denial = "the token may not read all of its instances"
    /// No machine has this metadata, so the response has only its index.
    private static let nothing = [("node-meta", "discovery-mirror:none")]

    /// Not every change raises a service's index, so no index is trusted for longer.
    private static let indexLifetime = 5 * TimeSpan.minute

    /// The data centre of the agent, which comes first in its list.
    static func ownDatacenter(of server: SourceServer) throws(CommandFailure) -> String {
        let all = try server.tree(of: try server.get("/v1/catalog/datacenters"))
        guard let first = all.items.first?.textIfAny else {
            throw server.failure("the response is no list of data centres; check the URL")
        }
        return first
    }

    func get(_ path: String, _ query: NameValuePairs = [], seconds: Int = 30) throws(CommandFailure)
        -> SourceServer.Response
    {
        let query = FormText.join([("dc", datacenter), ("leader", "")] + tenancy + query)
        let response = try server.get("/v1/\(path)?\(query)", seconds: seconds)
        if response.reply.header("X-Consul-KnownLeader") == "false", response.status == 200 {
            throw server.failure("the cluster has no leader")
        }
        return response
    }

    func index(of response: SourceServer.Response) throws(CommandFailure) -> Int64 {
        guard response.status == 200 else { throw server.failure(of: response) }
        guard let index = response.reply.header("X-Consul-Index").flatMap({ Int64($0) }) else {
            throw server.failure("a response lacks the header X-Consul-Index; check the URL")
        }
        return index
    }

    /// Consul ignores case. Go and Swift do not agree on the case of all letters beyond ASCII.
    static func folded(_ service: String) -> String {
        service.map { $0.isASCII ? $0.lowercased() : String($0) }.joined()
    }

    /// The names are folded, and the servers themselves are left out. `isCut`: Consul says that the
    /// token may not see some services.
    func catalog() throws(CommandFailure) -> (names: Set<String>, isCut: Bool) {
        let response = try get("catalog/services")
        guard let all = try server.tree(of: response).membersIfAny else {
            throw server.failure("the response is no list of services; check the URL")
        }
        return (
            Set(all.map { Self.folded($0.name) }).subtracting(["consul"]), Self.isFiltered(response)
        )
    }

    /// Consul filters silently before 1.11, and for the anonymous token.
    private static func isFiltered(_ response: SourceServer.Response) -> Bool {
        response.reply.header("X-Consul-Results-Filtered-By-ACLs") == "true"
    }

    /// Nil if the service is still as `last` has it. `isSuspect`: the index is not asked first.
    /// Throws only if Consul as a whole has failed, so that one service holds up no other.
    func read(_ service: String, after last: Listing?, isSuspect: Bool, _ rules: CopyRules)
        throws(CommandFailure) -> Listing?
    {
        let name = FormText.join([("", service)]).dropFirst().replacing("+", with: "%20")
        var listing: Listing
        do {
            if !isSuspect, let last, try isCurrent(last, of: name) { return nil }
            listing = try readInFull(name, rules)
        } catch {
            _ = try catalogIndex()
            do {
                listing = try readInFull(name, rules)
            } catch {
                listing = Listing(index: 0, obstacle: error.description)
            }
        }
        guard let last, listing.index != 0, listing.index < last.index else { return listing }
        // A service whose last instance was renamed gets the index of an earlier deregistration.
        if listing.isEmpty, try catalogIndex() > last.index { return listing }
        throw server.failure("its index has gone back")
    }

    private func catalogIndex() throws(CommandFailure) -> Int64 {
        try index(of: try get("catalog/services", Self.nothing))
    }

    /// New rights change no index.
    private func isCurrent(_ last: Listing, of name: Substring) throws(CommandFailure) -> Bool {
        let age = Clocks.now.monotonic - (last.readAt ?? .longAgo)
        guard last.obstacle == nil, age < Self.indexLifetime else { return false }
        let probe = try get("health/service/\(name)", Self.nothing)
        return probe.status == 200 ? try index(of: probe) == last.index : false
    }

    private func readInFull(_ name: Substring, _ rules: CopyRules) throws(CommandFailure) -> Listing
    {
        let response = try get("health/service/\(name)")
        if (300..<500).contains(response.status), ![401, 408, 429].contains(response.status) {
            return Listing(index: 0, obstacle: "Consul responds with status \(response.status)")
        }
        var listing = Listing(index: try index(of: response))
        guard let entries = try server.tree(of: response).itemsIfAny else {
            throw server.failure("the response is no list of instances; check the URL")
        }
        for entry in entries { add(entry, to: &listing, rules) }
        // An agent's own route never filters silently.
        let isDenied = entries.isEmpty ? try isDenied(name) : false
        if Self.isFiltered(response) || isDenied { listing.obstacle = Self.denial }
        return listing
    }

    private func isDenied(_ name: some StringProtocol) throws(CommandFailure) -> Bool {
        let query = tenancy.isEmpty ? "" : "?" + FormText.join(tenancy)
        let response = try server.send(
            "\(server.endpoint.path)/v1/agent/health/service/name/\(name)\(query)")
        // Statuses 429 and 503 are the health of the agent's own instances.
        guard [200, 403, 404, 429, 503].contains(response.status) else {
            throw server.failure(of: response)
        }
        return response.status == 403
    }

    private func add(_ entry: JSONTree, to listing: inout Listing, _ rules: CopyRules) {
        let (service, machine) = (entry["Service"], entry["Node"]["Node"].text)
        listing.isEmpty = false
        listing.machines.insert(machine)
        guard service["Kind"].text.isEmpty else {
            let problem = "\(service["Service"].text) is not mirrored: it is part of a service mesh"
            if !listing.problems.contains(problem) { listing.problems.append(problem) }
            return
        }
        let copy = rules.copy(
            "\(service["Service"].text) \(service["ID"].text) on \(machine)",
            problems: &listing.problems
        ) { () throws(Rejection) in try ConsulCopy.record(of: entry) }
        if let copy { listing.copies.append(copy) }
    }
}
