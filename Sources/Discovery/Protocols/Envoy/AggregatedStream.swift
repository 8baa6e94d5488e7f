internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// One stream of ADS, in the variant "state of the world".
///
/// Listeners and named clusters are made up from their names, so an app that does not exist yet
/// fails at once instead of hanging. They wait until the node has served one name: a client backs
/// off only from a stream that is refused before its first response.
final class AggregatedStream: StreamExchange {
    typealias Name = Subscription.Name

    /// What the client wants under one name. `ResourceName.wildcard` has the list of clusters.
    private struct Resource {
        /// The newest response, until it is sent. That of the wildcard is kept.
        var response: Response?
        /// The hash of the last response, so that an equal one is not sent.
        var digest: UInt64?
        var isWanted = ByKind(false)
        var isQueued = false
    }

    private struct Interest {
        var names: [Name] = []
        /// Nil before the first request of the kind.
        var namesDigest: UInt64?
        var hasNamed = false
        /// Whether the client waits for a response.
        var isDue = false
    }

    private struct Client {
        let zone: [UInt8]
        let env: [UInt8]
        let isGRPC: Bool
    }

    // The fields are in the order that needs the least padding.
    private let settings: Defaults
    private var resources = CompactMap<Name, Resource>()
    /// The names whose endpoints are to be sent, oldest first.
    private(set) var queue: ArraySlice<Name> = []
    /// The newest timestamp of the endpoints that were sent. It comes back on the next stream.
    private var version: Int64 = 0
    private var client: Client?
    private let isLocal: Bool
    private var isServed = false
    private var batching = Batching.unused
    private var nonce: UInt32 = 0
    private var interests = ByKind(Interest())

    /// Each acknowledgement repeats all names, so a response for each of many apps costs their
    /// square. But Envoy rejects a whole response for one bad resource.
    private enum Batching {
        case unused, used, rejected

        static let (namesMin, bytesMax) = (16, 128 * 1_024)
    }

    /// What the streams of a loop share.
    final class Defaults {
        let zone: [UInt8]
        let env: [UInt8]
        let quota: ClusterQuota
        let hosts: ResolvedHosts
        let encoders = EncoderPool()
        private var texts = InternPool<[UInt8]>()
        private var lists = InternPool<[Name]>()
        fileprivate var typeURLs = ByKind([UInt8]())
        private var last = (version: Int64(-1), text: [UInt8]())

        init(
            _ node: NodeSettings, quota: ClusterQuota = ClusterQuota(),
            hosts: ResolvedHosts = ResolvedHosts()
        ) {
            (self.quota, self.hosts) = (quota, hosts)
            (zone, env) = (Array(node.zone.utf8), Array(node.env.utf8))
            for kind in XDS.Kind.allCases { typeURLs[kind] = Array(kind.typeURL.utf8) }
        }

        fileprivate func shared(_ text: [UInt8]) -> [UInt8] {
            texts.shared(text, byteCount: text.count)
        }

        /// Each stream of gRPC has one name. Longer lists are seldom equal.
        fileprivate func list(of names: Set<Name>) -> [Name] {
            guard names.count == 1, let name = names.first else { return Array(names) }
            return lists.shared([name], byteCount: name.count)
        }

        /// The streams of a wake-up all get the same version.
        fileprivate func text(of version: Int64) -> [UInt8] {
            if last.version != version { last = (version, Array(String(version).utf8)) }
            return last.text
        }
    }

    /// `isLocal`: see `EndpointChoice`.
    init(_ settings: Defaults, isLocal: Bool = false) {
        (self.settings, self.isLocal) = (settings, isLocal)
    }

    // MARK: Requests

    /// The nonce is not looked at: names count in every request, and nothing is sent again.
    func decode(_ message: Span<UInt8>) throws(Rejection) -> StreamRequest {
        let request = try DiscoveryRequest(message)
        var changes = StreamRequest()
        let client =
            if let client { client } else {
                try introduce(XDSNode(request.node, of: message), &changes)
            }
        guard let kind = request.kind else { return changes }
        changes.complaint = request.errorMessage.map { "\(kind.rawValue): \($0)" }
        if kind == .endpoints, request.errorMessage != nil, batching == .used {
            // What was sent begins anew, and comes singly. The other waits keep their timestamps.
            batching = .rejected
            let waiting = interests[kind].names.filter { resources[$0]?.digest == nil }
            remove(kind, except: Set(waiting), &changes)
        } else if interests[kind].namesDigest == request.namesDigest {
            return changes
        }
        // Later requests repeat this stream's own versions.
        let isResumed = interests[kind].namesDigest == nil && request.version > 0
        let resumed = isResumed ? request.version : nil
        var names: Set<Name> = []
        for range in request.names {
            let name = message.extracting(range).copied
            names.insert(resources.storedKey(name) ?? settings.shared(name))
        }
        interests[kind].namesDigest = request.namesDigest
        interests[kind].hasNamed = interests[kind].hasNamed || !names.isEmpty
        // No names mean all, unless the client has had some before.
        if kind == .cluster, !interests[.cluster].hasNamed { names.insert(ResourceName.wildcard) }
        if kind != .cluster { names.remove(ResourceName.wildcard) }
        remove(kind, except: names, &changes)
        for name in names { add(kind, name, resuming: resumed, for: client, &changes) }
        if kind != .endpoints { interests[kind].isDue = true }
        (changes.nameCount, changes.isKnownShared) = (names.count, names.count > 1)
        changes.hasMessage = hasMessage
        return changes
    }

    private func introduce(_ node: XDSNode, _ changes: inout StreamRequest) throws(Rejection)
        -> Client
    {
        for (name, value) in [("node.locality.zone", node.zone), (XDSNode.envKey, node.env)]
        where !value.isEmpty && (!KeyField.isSound(value.span) || value.count > 255) {
            throw Rejection("\(name) must be a text of up to 255 bytes, without control characters")
        }
        let id = String(decoding: node.id.prefix(KeyField.bytesMax), as: UTF8.self)
        // The client appears among an app's consumers under its `node.id`.
        (changes.token, changes.consumer) = (node.token, Array(Message.shown(id).utf8))
        let introduced = Client(
            zone: node.zone.isEmpty ? settings.zone : settings.shared(node.zone),
            env: node.env.isEmpty ? settings.env : settings.shared(node.env), isGRPC: node.isGRPC)
        if introduced.zone != settings.zone || introduced.env != settings.env {
            changes.place = (introduced.env, introduced.zone)
        }
        client = introduced
        return introduced
    }

    /// Costs no more than the last request of the kind had names, however many the others have.
    private func remove(_ kind: XDS.Kind, except names: Set<Name>, _ changes: inout StreamRequest) {
        let before = exchange(&interests[kind].names, with: settings.list(of: names))
        for name in before where !names.contains(name) {
            guard var resource = resources[name] else { continue }
            resource.isWanted[kind] = false
            if kind == .endpoints { resource.isQueued = false }
            let isWanted = XDS.Kind.allCases.contains { resource.isWanted[$0] }
            resources[name] = isWanted ? resource : nil
            if !isWanted { changes.ended.append(name) }
        }
        // A removal in place would keep the capacity, which the memory budget does not count.
        if kind == .endpoints { queue = queue.filter { names.contains($0) }[...] }
    }

    /// `resumed`: the version of this kind that the client has from an earlier stream.
    private func add(
        _ kind: XDS.Kind, _ name: Name, resuming resumed: Int64?, for client: Client,
        _ changes: inout StreamRequest
    ) {
        let old = resources[name]
        if old?.isWanted[kind] == true { return }
        var resource = old ?? Resource()
        resource.isWanted[kind] = true
        defer { resources[name] = resource }
        if kind == .endpoints, resource.response != nil, resumed == nil {
            return enqueue(name, &resource)
        }
        // Only the request for endpoints tells which list the client has, so the wait that a
        // listener has begun does not know enough.
        guard old == nil || kind == .endpoints else { return }
        (resource.response, resource.digest) = (nil, nil)
        let target = Result { () throws(Rejection) in try self.target(of: name, for: client) }
        // Listeners and named clusters have a constant version, which names no list.
        let namesList = kind == .endpoints || name == ResourceName.wildcard
        changes.begun.append(Subscription(name, target, known: namesList ? resumed ?? 0 : 0))
    }

    private func target(of name: Name, for client: Client) throws(Rejection) -> Subscription.Target
    {
        if name == ResourceName.wildcard {
            let catalog = ClusterCatalog(env: client.env, quota: settings.quota)
            return (.catalog(env: client.env), settings.encoders.shared(catalog))
        }
        let resource = try ResourceName(name, env: client.env)
        let choice = EndpointChoice(
            zone: client.zone,
            use: resource.scheme.map(AddressUse.named) ?? (client.isGRPC ? .grpc : .plainHTTP),
            hosts: settings.hosts, isLocal: isLocal, isForGRPC: client.isGRPC)
        let encoder = StreamedAssignment(name: name, choice: choice)
        let app = AppKey(packed: settings.shared(resource.app.packed))
        return (.app(app), settings.encoders.shared(encoder))
    }

    // MARK: Responses

    func take(_ response: Response, for name: Subscription.Name) -> Bool {
        isServed = true
        // Endpoints without a body are held back; see `EndpointChoice.Assignment`.
        if response.body.count == 0, name != ResourceName.wildcard { return hasMessage }
        let digest = response.head.version?.digest
        guard var resource = resources[name], resource.digest != digest else { return hasMessage }
        (resource.response, resource.digest) = (response, digest)
        if name == ResourceName.wildcard { interests[.cluster].isDue = true }
        if resource.isWanted[.endpoints] { enqueue(name, &resource) }
        resources[name] = resource
        return hasMessage
    }

    private func enqueue(_ name: Name, _ resource: inout Resource) {
        if !exchange(&resource.isQueued, with: true) { queue.append(name) }
    }

    private var hasMessage: Bool { areListenersReady || areClustersReady || !queue.isEmpty }

    /// Envoy may ask for all listeners, and does not start before it has heard that there are none.
    private var areListenersReady: Bool {
        interests[.listener].isDue && (isServed || !interests[.listener].hasNamed)
    }

    /// A cluster that a response leaves out is deleted, so none goes without the whole list.
    private var areClustersReady: Bool {
        interests[.cluster].isDue
            && (resources[ResourceName.wildcard].map { $0.response != nil } ?? isServed)
    }

    var unsentCount: Int {
        resources.entries.reduce(0) {
            $1.key == ResourceName.wildcard ? $0 : $0 + ($1.value.response?.body.count ?? 0)
        }
    }

    func nextMessage() -> GRPCMessage? {
        if areClustersReady { return nextClusters() }
        if areListenersReady {
            interests[.listener].isDue = false
            var bytes = head(.listener, version: 1)
            for name in validNames(of: .listener) { bytes.append(listener: name) }
            return GRPCMessage(bytes)
        }
        guard var last = nextEndpoints() else { return nil }
        var others: [UInt8] = []
        while batching != .rejected, interests[.endpoints].names.count >= Batching.namesMin,
            others.count + last.count < Batching.bytesMax, let next = nextEndpoints()
        {
            others += exchange(&last, with: next).bytes
            batching = .used
        }
        return GRPCMessage(head(.endpoints, version: version) + others, last)
    }

    private func nextEndpoints() -> SharedBody? {
        guard let name = queue.popFirst(), var resource = resources[name],
            let response = resource.response.take()
        else { return nil }
        if queue.isEmpty { queue = [] }
        resource.isQueued = false
        resources[name] = resource
        let latest = response.head.version?.latest ?? 0
        // With one app, the version follows a timestamp that a corrected clock has set back.
        version = interests[.endpoints].names.count == 1 ? latest : max(version, latest)
        return response.body
    }

    private func nextClusters() -> GRPCMessage {
        interests[.cluster].isDue = false
        guard let all = resources[ResourceName.wildcard]?.response else {
            var bytes = head(.cluster, version: 1)
            for name in validNames(of: .cluster) { bytes.append(cluster: name) }
            return GRPCMessage(bytes)
        }
        return GRPCMessage(head(.cluster, version: all.head.version?.latest ?? 0), all.body)
    }

    /// A name that is no text would make the client refuse the response.
    private func validNames(of kind: XDS.Kind) -> [Name] {
        interests[kind].names.filter { name in KeyField.isSound(name.span) && name.count <= 1_024 }
    }

    private func head(_ kind: XDS.Kind, version: Int64) -> [UInt8] {
        nonce &+= 1
        var bytes: [UInt8] = []
        bytes.reserveCapacity(128)
        bytes.append(XDS.Response.version, bytes: settings.text(of: version))
        bytes.append(XDS.Response.typeURL, bytes: settings.typeURLs[kind])
        bytes.append(XDS.Response.nonce, bytes: String(nonce).utf8)
        return bytes
    }
}

/// One value for each kind of resource, without an allocation.
private struct ByKind<Value> {
    private var values: (listener: Value, cluster: Value, endpoints: Value)

    init(_ value: Value) { values = (value, value, value) }

    subscript(kind: XDS.Kind) -> Value {
        get {
            switch kind {
            case .listener: values.listener
            case .cluster: values.cluster
            case .endpoints: values.endpoints
            }
        }
        set {
            switch kind {
            case .listener: values.listener = newValue
            case .cluster: values.cluster = newValue
            case .endpoints: values.endpoints = newValue
            }
        }
    }
}
