internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryWire

/// A request of `poll` or `polls`. The Go SDK puts its apps into one poll, in changing order, so
/// each app is a list of its own.
struct Poll {
    struct App {
        let name: String
        /// The timestamp of the client's list.
        let latest: Int64
        let takesDeltas: Bool
        /// Nil for the app of the nodes, which is made up.
        var key: ListKey?
    }

    var apps: [App]
    /// Such a client replaces all its lists with each response, so it gets all or none.
    let isJoined: Bool
    private let isSingle: Bool

    init?(_ query: Query, in batch: Batch, _ request: AgentRequest) {
        guard case .apps(let asked, let filter) = query.scope, let wait = query.wait else {
            return nil
        }
        func text(_ bytes: ArraySlice<UInt8>) -> String { String(decoding: bytes, as: UTF8.self) }
        (isSingle, isJoined) = (request.route == .poll, wait.options.contains(.includesUnchanged))
        let zone = filter.zone.isEmpty ? [] : [("zone", text(batch.bytes[filter.zone.range]))]
        let dialect = isSingle ? nil : NativeForwarding.dialect
        apps = batch.askedApps[asked].map { asked in
            let app = AppKey(packed: Array(batch.bytes[asked.app.range]))
            let name = text(app.packed[app.appid.range])
            let query = [("appid", name), ("env", text(app.packed[app.env.range]))] + zone
            let key = ListKey(Route.polls.path, query, of: request, dialect: dialect)
            return App(
                name: name, latest: asked.latest, takesDeltas: asked.cursor != nil,
                key: name == NodeAddresses.app ? nil : key)
        }
    }

    // MARK: From a node

    /// The members of the result are the apps in a response.
    func outline(of response: AgentResponse) -> JSONOutline? {
        JSONOutline(response.plainBytes, depth: isSingle ? 3 : 4)["data"]
    }

    func hasDelta(of app: App, in data: JSONOutline) -> Bool {
        (isSingle ? data : data[app.name])?["base"] != nil
    }

    /// An app's whole list without its cursor, which only the node that has made it understands.
    func list(of app: App, in data: JSONOutline, at now: Instant) -> RememberedList? {
        guard let list = isSingle ? data : data[app.name], list["base"] == nil,
            let version = list["latest_timestamp"]?.tree.integerIfAny
        else { return nil }
        var bytes = [UInt8(ascii: "{")]
        bytes.reserveCapacity(list.bytes.count)
        for member in list.members where !member.has(name: "cursor") {
            if bytes.count > 1 { bytes.append(UInt8(ascii: ",")) }
            bytes += member.name
            bytes.append(UInt8(ascii: ":"))
            bytes += member.bytes
        }
        bytes.append(UInt8(ascii: "}"))
        return RememberedList(
            response: AgentResponse(body: SharedBody(taking: bytes, in: nil)), version: version,
            content: Self.content(of: list), confirmed: now)
    }

    /// `list`: an outline with the zones, which are arrays.
    static func content(of list: JSONOutline) -> NodeStatement.List.Content {
        guard let zones = list["instances"]?.members else { return .missing }
        return zones.allSatisfy { $0.bytes.elementsEqual("[]".utf8) } ? .empty : .filled
    }

    // MARK: From memory

    func isKnown(to lists: RememberedLists) -> Bool {
        apps.allSatisfy { app in app.key.map { lists[$0] != nil } ?? true }
    }

    func hasNews(in lists: RememberedLists) -> Bool {
        let goesBack = isJoined && apps.contains { $0.key != nil && version($0, lists) < $0.latest }
        return apps.contains { isNews($0, lists) } && !goesBack && (!isJoined || isKnown(to: lists))
    }

    /// The lists are joined by reference, so their readers share them.
    func response(from lists: RememberedLists, to request: AgentRequest, at now: Instant)
        -> AgentResponse
    {
        var (parts, oldest) = ([SharedBody](), now)
        for app in apps where isJoined || isNews(app, lists) {
            let list = app.key.flatMap { lists[$0] }
            if list?.content == .missing { continue }
            let name = (parts.isEmpty ? "{" : ",") + JSONTree.text(app.name).json + ":"
            parts += [
                SharedBody(name), list?.response.body ?? NodeAddresses.madeUpApp(for: request),
            ]
            oldest = min(oldest, list?.confirmed ?? now)
        }
        var response = AgentResponse.native(
            .success, data: isSingle ? [parts[1]] : parts + [SharedBody("}")])
        response.show(age: now - oldest)
        return response
    }

    /// As at a node, the client's timestamp may have been rounded.
    private func version(_ app: App, _ lists: RememberedLists) -> Int64 {
        let version = app.key.map { lists[$0]?.version ?? 0 } ?? NodeAddresses.madeUpVersion
        return LatestTimestamp.rounded(version) == LatestTimestamp.rounded(app.latest)
            ? app.latest : version
    }

    /// An empty list is no news: the Go SDK ignores it, and would poll again without a pause.
    private func isNews(_ app: App, _ lists: RememberedLists) -> Bool {
        let isFilled = app.key.map { lists[$0]?.content == .filled } ?? true
        return isFilled && version(app, lists) > app.latest
    }
}
