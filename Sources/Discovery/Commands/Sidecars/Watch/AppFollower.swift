internal import DiscoveryClientRules
internal import DiscoveryPlatform
internal import DiscoveryWire

/// Follows the instances of some apps by polls, which nodes hold until something changes.
struct AppFollower {
    struct App {
        let name: String
        /// The last list that a node has given, even an empty list. Nil before the first.
        var data: API.App? { didSet { revision += 1 } }
        /// Tells one `data` from another.
        var revision = 0
        /// Whether the token may not read the app, so that `data` may be old.
        var isDenied = false

        var hasInstances: Bool { data?.instances.isEmpty == false }
    }

    let env: String
    private(set) var apps: [App]
    private var cursor = PollCursor()
    private var decoder = ListDecoder()
    private var loop = PollLoop(
        advice: "trying again; until then the last known instances are kept")
    /// When `confirm` asks next, monotonic.
    private var nextConfirmation: UInt64 = 0

    /// Longer than a node holds a poll, which is half a minute.
    private static let pollSeconds = 40

    init(env: String, apps: [String]) {
        self.env = env
        self.apps = apps.map { App(name: $0) }
    }

    /// Polls once. Returns the lists that have changed, also as the node has sent them, or nil.
    /// Throws only errors that would come again.
    mutating func next(
        _ registry: RegistryConnection
    ) throws(CommandFailure) -> (lists: JSONMap<API.App>, tree: JSONTree)? {
        var news: (lists: JSONMap<API.App>, tree: JSONTree)?
        var loop = self.loop
        try loop.run { () throws(CommandFailure) in
            let response = try registry.ask(
                .polls, seconds: AppFollower.pollSeconds, hold: nil, fields: { fields(for: $0) })
            guard response.code == .success || response.code == .unchanged else {
                throw .refused(code: response.code, message: response.message)
            }
            cursor.answered(by: "\(response.node)", now: .now)
            let tree = cursor.expand(response.rawData)
            let lists = try response.reading { () throws(Rejection) in try decoder.lists(in: tree) }
            if take(lists) { news = (lists, tree) }
            return news != nil
        }
        self.loop = loop
        if loop.isLost { (cursor, nextConfirmation) = (PollCursor(), 0) }
        return news
    }

    /// Polls say nothing of an app that is denied, or that has had no instance up. So every half
    /// minute `confirm` asks for each app; for a known one, with a status that few instances have.
    /// `hasFile`: an earlier run has written instances, which an empty list would replace.
    mutating func confirm(at registry: RegistryConnection, hasFile: Bool) {
        guard !loop.isLost, Clocks.monotonic >= nextConfirmation else { return }
        nextConfirmation = Clocks.monotonic + 30_000_000_000
        for (index, app) in apps.enumerated() where app.data == nil || app.hasInstances {
            let response: NodeResponse
            var list: API.App?
            do throws(CommandFailure) {
                let status = app.data == nil ? "1" : "2"
                let fields = [("env", env), ("appid", app.name), ("status", status)]
                response = try registry.ask(.fetch, fields, seconds: 2)
                if app.data == nil, response.code == .success {
                    list = try response.data(API.App.self)
                }
            } catch {
                return
            }
            apps[index].isDenied = response.code == .forbidden
            guard response.code == .notFound || list?.instances.isEmpty == true else { continue }
            // A node that has just restarted empty has not taken the known instances out.
            let isNewNode =
                cursor.latest(of: app.name, at: "\(response.node)", hasList: true, now: .now) == 0
            if app.data != nil, isNewNode { continue }
            if app.data != nil || hasFile, mayRefill(response.node, registry) { continue }
            apps[index].data = API.App()
            cursor.forget(app.name)
        }
    }

    /// Behind a proxy, the restart of a node can go unnoticed. A bilibili node has no such route.
    private func mayRefill(_ node: ServerAddress, _ registry: RegistryConnection) -> Bool {
        do throws(CommandFailure) {
            guard let response = try registry.askIfServed(.status), response.code != .forbidden
            else { return false }
            return try response.data(API.Status.self).isFilling || response.node != node
        } catch {
            return true
        }
    }

    /// Proxies take request lines of 8 KiB, and escaping at most triples a name.
    private var hasRoomForCursors: Bool {
        apps.reduce(0) { $0 + 90 + 3 * $1.name.utf8.count } < 7_000
    }

    private func fields(for node: ServerAddress) -> [(String, String)] {
        var fields = [("env", env), ("hostname", Machine.current().hostName)]
        for app in apps {
            let latest = cursor.latest(
                of: app.name, at: "\(node)", hasList: app.hasInstances, now: .now)
            fields += [("appid", app.name), ("latest_timestamp", "\(latest)")]
            if hasRoomForCursors {
                fields.append(("cursor", cursor.cursor(of: app.name, at: "\(node)")))
            }
        }
        return fields
    }

    /// Whether there is anything new in the response.
    private mutating func take(_ lists: JSONMap<API.App>) -> Bool {
        var isNews = false
        for index in apps.indices {
            guard let news = lists[apps[index].name],
                cursor.heard(news.latest, of: apps[index].name)
            else { continue }
            (isNews, apps[index].isDenied, apps[index].data) = (true, false, news)
        }
        return isNews
    }
}
