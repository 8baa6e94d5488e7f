internal import DiscoveryJSONAndForms
internal import DiscoveryModel

/// The requests of the registry's API. Each goes to one node.
package struct RegistryAPI: Sendable {
    /// The outcome of a poll.
    enum Polled: Sendable, JSONReadable {
        /// The apps with news, by appid: whole lists or deltas.
        case news(JSONTree)
        /// Nothing changed while the poll was held.
        case unchanged
        /// The node refuses this poll, or all polls at the moment.
        case refused(RegistryAnswer)

        init?(_ tree: JSONTree) {
            guard let answer = RegistryAnswer(tree) else { return nil }
            switch answer.code {
            case .success:
                guard let apps = AppsAnswer(tree) else { return nil }
                self = .news(apps.data)
            case .unchanged: self = .unchanged
            default: self = .refused(answer)
            }
        }
    }

    let transport: any Transport
    var configuration: ClientConfiguration

    package init(transport: any Transport, configuration: ClientConfiguration) {
        self.transport = transport
        self.configuration = configuration
    }

    /// The same requests for the instance with this name.
    func named(_ hostname: String) -> RegistryAPI {
        var api = self
        api.configuration.hostname = hostname
        return api
    }

    /// The cluster that a node states, if any. Sends no token, and throws if there is no node.
    func cluster(at node: String) async throws -> ClusterIdentity? {
        let request = RegistryRequest(method: .get, route: "nodes", fields: [("all_zones", "true")])
        let body = try await transport.anonymous.send(
            request, to: node, within: configuration.requestTimeout)
        return try BadAnswer.read(NodesAnswer.self, body).cluster
    }

    // MARK: Providers

    package func register(_ registration: Registration, at node: String) async throws
        -> RegistryAnswer
    {
        var fields = key(registration.appID)
        fields.append(("status", "\(registration.status.rawValue)"))
        fields.append(("version", registration.version))
        fields += registration.addresses.map { ("addrs", $0) }
        fields.append(("metadata", Self.object(registration.declaredMetadata)))
        return try await write("register", fields, at: node)
    }

    func renew(_ appID: String, at node: String) async throws -> RegistryAnswer {
        try await write("renew", key(appID), at: node)
    }

    package func cancel(_ appID: String, at node: String) async throws -> RegistryAnswer {
        try await write("cancel", key(appID), at: node)
    }

    func set(
        _ appID: String, status: InstanceStatus?, metadata: [String: String]?, at node: String
    ) async throws -> RegistryAnswer {
        var fields = key(appID)
        if let status { fields.append(("status", "\(status.rawValue)")) }
        if let metadata { fields.append(("metadata", Self.object(metadata))) }
        return try await write("set", fields, at: node)
    }

    private typealias Fields = [(name: String, value: String)]

    private func key(_ appID: String) -> Fields {
        [
            ("region", configuration.region), ("zone", configuration.zone),
            ("env", configuration.env), ("appid", appID), ("hostname", configuration.hostname),
        ]
    }

    private func write(
        _ route: String, _ fields: Fields, at node: String
    ) async throws -> RegistryAnswer {
        let request = RegistryRequest(method: .post, route: route, fields: fields)
        let body = try await transport.send(
            request, to: node, within: configuration.requestTimeout)
        return try BadAnswer.read(RegistryAnswer.self, body)
    }

    private static func object(_ metadata: [String: String]) -> String {
        let entries = metadata.sorted { $0.key < $1.key }.map { key, value in
            InstanceContent.Entry(key: Array(key.utf8), value: Array(value.utf8))
        }
        var text: [UInt8] = []
        text.append(object: entries)
        return String(decoding: text, as: UTF8.self)
    }

    // MARK: Consumers

    /// Returns the instances that take traffic. The list is empty if the app is not registered.
    package func fetch(_ appID: String, at node: String) async throws -> [Instance] {
        let request = RegistryRequest(
            method: .get, route: "fetchs",
            fields: [("env", configuration.env), ("appid", appID), ("status", "1")])
        let body = try await transport.send(
            request, to: node, within: configuration.requestTimeout)
        return try BadAnswer.read(AppsAnswer.self, body).apps[appID]?.instances ?? []
    }

    /// Whether every node accepts this name of an app. Lists of names are joined with commas, so a
    /// name has none.
    static func isUsable(_ appID: String) -> Bool {
        appID.utf8.count <= KeyField.bytesMax && KeyField.isSound(appID.utf8.span)
            && !appID.utf8.contains(UInt8(ascii: ","))
    }

    /// How long an answer may take from the node to the client.
    private static let answerTime = Duration.seconds(1)

    /// Polls a node. `latest` is the timestamp that the client has of an app from this node. 0 asks
    /// for everything that the node has of it.
    func poll(
        _ apps: [(appID: String, latest: Int64)], cursors: [String] = [], at node: String,
        within time: Duration
    ) async throws -> Polled {
        var fields: Fields = [
            ("env", configuration.env), ("hostname", configuration.hostname),
        ]
        for app in apps {
            fields.append(("appid", app.appID))
            fields.append(("latest_timestamp", "\(app.latest)"))
        }
        fields += cursors.map { ("cursor", $0) }
        let hold = max(time - RegistryAPI.answerTime, time / 2)
        let request = RegistryRequest(
            method: .get, route: "polls", fields: fields,
            holdMilliseconds: Int(hold / .milliseconds(1)))
        let body = try await transport.send(request, to: node, within: time)
        return try BadAnswer.read(Polled.self, body)
    }
}
