internal import DiscoveryCore
internal import DiscoveryWire

/// A request of `poll` or `polls`. The Go SDK puts its apps into one poll, in changing order, so
/// each app is a list of its own.
struct Poll {
    struct App {
        let name: String
        /// The timestamp of the client's list.
        let latest: Int64
        /// Nil for the app of the nodes, which is made up.
        let key: ListKey?
    }

    /// Both are JSON.
    private typealias Member = (name: ArraySlice<UInt8>, value: ArraySlice<UInt8>)

    let apps: [App]
    /// Such a client replaces all its lists with each response, so it gets all or none.
    let isJoined: Bool
    private let isSingle: Bool

    /// Nil if a node would refuse the request.
    init?(_ request: AgentRequest) {
        func values(_ name: String) -> [String] {
            request.query.filter { $0.name == name && !$0.value.isEmpty }.map(\.value)
        }
        isSingle = request.route == .poll
        let names = values("appid").flatMap { $0.split(separator: ",") }.map(String.init)
        var stamps = values("latest_timestamp").flatMap { $0.split(separator: ",") }
            .compactMap { Int64($0) }
        if isSingle, stamps.isEmpty { stamps = [0] }
        guard request.parameter("env") != nil, names.count == stamps.count, !names.isEmpty,
            !isSingle || names.count == 1
        else { return nil }
        isJoined = values("appid").count == 1 && names.count > 1
        apps = zip(names, stamps).map { name, latest in
            let key = name == NodeAddresses.app ? nil : ListKey(app: name, polledBy: request)
            return App(name: name, latest: latest, key: key)
        }
    }

    // MARK: From a node

    /// The whole lists in a response with the code 0, without their cursors. A missing app has a
    /// list without a body.
    func lists(in body: [UInt8]) -> [(key: ListKey, list: AgentResponse, version: Int64)] {
        let outline = JSONOutline(body, depth: isSingle ? 2 : 3)
        let missing = outline["error"]?["-404"]?.tree.items.map(\.text) ?? []
        return apps.compactMap { app in
            guard let key = app.key else { return nil }
            if missing.contains(app.name) { return (key, AgentResponse(), 0) }
            guard let list = isSingle ? outline["data"] : outline["data"]?[app.name],
                list["base"] == nil, let version = list["latest_timestamp"]?.tree.integerIfAny
            else { return nil }
            let members = list.members.filter { !$0.has(name: "cursor") }.map {
                ($0.name, $0.bytes)
            }
            return (key, AgentResponse(body: Self.object(members)), version)
        }
    }

    // MARK: From memory

    func isKnown(to lists: RememberedLists) -> Bool {
        apps.allSatisfy { app in app.key.map { lists[$0] != nil } ?? true }
    }

    func hasNews(in lists: RememberedLists) -> Bool {
        let goesBack = isJoined && apps.contains { $0.key != nil && version($0, lists) < $0.latest }
        return apps.contains { isNews($0, lists) } && !goesBack && (!isJoined || isKnown(to: lists))
    }

    func response(from lists: RememberedLists, to request: AgentRequest, at now: Instant)
        -> AgentResponse
    {
        var (members, oldest) = ([Member](), now)
        for app in apps where isJoined || isNews(app, lists) {
            let name = ArraySlice(JSONTree.text(app.name).json.utf8)
            guard let key = app.key else {
                members.append((name, NodeAddresses.madeUpApp(for: request)[...]))
                continue
            }
            guard let list = lists[key], !list.response.body.isEmpty else { continue }
            members.append((name, list.response.body[...]))
            oldest = min(oldest, list.confirmed)
        }
        let data = isSingle ? Array(members[0].value) : Self.object(members)
        return AgentResponse.native(0, data: data).aged(now - oldest)
    }

    private func version(_ app: App, _ lists: RememberedLists) -> Int64 {
        app.key.map { lists[$0]?.version ?? 0 } ?? NodeAddresses.madeUpVersion
    }

    /// An empty list is no news: the Go SDK ignores it, and would poll again without a pause.
    private func isNews(_ app: App, _ lists: RememberedLists) -> Bool {
        let isEmpty = app.key.map { lists[$0]?.response.isEmptyList ?? true } ?? false
        return !isEmpty && version(app, lists) > app.latest
    }

    private static func object(_ members: [Member]) -> [UInt8] {
        var bytes = [UInt8(ascii: "{")]
        bytes.reserveCapacity(members.reduce(2) { $0 + $1.name.count + $1.value.count + 2 })
        for (name, value) in members {
            if bytes.count > 1 { bytes.append(UInt8(ascii: ",")) }
            bytes += name
            bytes.append(UInt8(ascii: ":"))
            bytes += value
        }
        bytes.append(UInt8(ascii: "}"))
        return bytes
    }
}
