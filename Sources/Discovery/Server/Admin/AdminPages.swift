internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryWire
internal import Dispatch

/// The pages of the admin listener that are about the process, not about the registry. They pass no
/// gateway, so no budget keeps an operator from them. Used on the loop's thread.
struct AdminPages: Sendable {
    let metrics: MetricsPage
    /// How many apps `/metrics/apps` shows.
    let appsMax: Int
    let backup: BackupPage
    let login: AdminLogin
    /// Writes `/metrics`, which takes a while where there are many zones, and reads files.
    private let worker = DispatchQueue(label: "discovery.admin", qos: .utility)

    private static let text = ReplyHead(
        status: 200, reason: "OK", contentType: "text/plain; charset=utf-8")
    private static let prometheus = ReplyHead(
        status: 200, reason: "OK", contentType: PrometheusText.contentType)
    private static let notFound = ReplyHead(
        status: 404, reason: "Not Found", contentType: "text/plain; charset=utf-8")
    private static let wrongMethod = ReplyHead(
        status: 405, reason: "Method Not Allowed", contentType: "text/plain; charset=utf-8",
        headers: [(name: "Allow", value: "GET, HEAD")])
    private static let notReloaded = ReplyHead(
        status: 422, reason: "Unprocessable Content", contentType: "text/plain; charset=utf-8")
    private static let notReady = ReplyHead(
        status: 503, reason: "Service Unavailable", contentType: "text/plain; charset=utf-8")

    private enum Page: String, CaseIterable {
        case metrics = "/metrics"
        case apps = "/metrics/apps"
        case live = "/livez"
        case ready = "/readyz"
        case clients = "/clients"
        case backup = "/backup"
    }

    /// Responds and returns true if the request may not use the admin port. `routeNeed`: that of
    /// the protocol's route, if one has the request's path.
    func refuse(
        _ request: borrowing Request, routeNeed: AdminLogin.Need?, _ peers: PeerGuard,
        on loop: EventLoop
    ) -> Bool {
        let page = page(of: request)
        if !login.isRequired {
            let isLocal = request.source.scope == .loopback && !request.isProxied
            // A backup has the secrets of checks, which a node with a token shows only to nodes.
            let isGuarded =
                page == .backup
                ? !isLocal || peers.hasToken : !isLocal && (page == .clients || isReload(request))
            if !isGuarded { return false }
        }
        let need: AdminLogin.Need =
            switch page {
            case .live, .ready: .nothing
            case .metrics, .apps: .anyToken
            case .clients, .backup: .operatorToken
            case nil: routeNeed ?? .operatorToken
            }
        return login.refuse(request, need, peers, on: loop)
    }

    /// The client ports serve this page too, because a load balancer may reach no other port.
    func isReadiness(_ request: borrowing Request) -> Bool { page(of: request) == .ready }

    private func isReload(_ request: borrowing Request) -> Bool {
        request.method == .post && request.withTarget { path, _ in path.holds("/reload") }
    }

    private func page(of request: borrowing Request) -> Page? {
        request.withTarget { path, _ in Page(rawValue: String(decoding: path.copied, as: UTF8.self))
        }
    }

    func answer(_ request: borrowing Request, _ peers: PeerGuard, on loop: EventLoop) {
        if isReload(request) {
            if request.withHeader("Origin", { $0 == nil }) {
                request.markAsWrite()
                return reload(request.ticket, loop.handle)
            }
            // No page has a button for this, so a browser that sends it was led astray.
            metrics.services.audit.noteWebPage(request, isWrite: true)
        }
        let page = page(of: request)
        // HAProxy probes with OPTIONS, unless it is told another method.
        let isProbe = request.method == .other && (page == .live || page == .ready)
        guard request.method == .get || request.method == .head || isProbe else {
            reply(request, "Method Not Allowed\n", AdminPages.wrongMethod, loop)
            return
        }
        switch page {
        case .metrics:
            let (ticket, handle, metrics) = (request.ticket, loop.handle, metrics)
            worker.async {
                let body = SharedBody(Array(metrics.text.utf8))
                handle.reply(ticket, AdminPages.prometheus, body)
            }
        case .apps:
            answerApps(
                request.ticket, for: login.viewer(of: request, peers, on: loop), loop.handle)
        case .live: reply(request, "ok\n", AdminPages.text, loop)
        case .ready: answerReady(request, loop)
        case .clients: reply(request, busiest, AdminPages.text, loop)
        case .backup:
            let sender = login.sender(of: request, peers, on: loop)
            let name = sender.isOperator ? sender.name : "others"
            login.audit.note(
                "backup", ["from": request.remoteAddress, "principal": name], .backups,
                from: request.source)
            backup.answer(request.ticket, loop.handle)
        case nil:
            let pages = Page.allCases.map(\.rawValue).joined(separator: " ")
            reply(
                request, "no such page; the pages are / (the dashboard) \(pages)\n",
                AdminPages.notFound, loop)
        }
    }

    private var busiest: String {
        let lines = RateLimiter.busiest(
            metrics.services.rates, at: Clocks.now.monotonic.nanoseconds
        ).map {
            "\($0.source)\t\($0.requests)\t\($0.late)\n"
        }
        return "address\trequests in a minute\ttoo fast\n" + lines.joined()
    }

    private func reload(_ ticket: Ticket, _ loop: LoopHandle) {
        worker.async { [reloader = metrics.reloader] in
            let (head, text): (ReplyHead, String)
            do throws(ConfigurationProblems) {
                (head, text) = (Self.text, try reloader.reload().joined(separator: "\n"))
            } catch {
                (head, text) = (Self.notReloaded, error.description)
            }
            let body = SharedBody(Array((text + "\n").utf8))
            loop.reply(ticket, head, body)
        }
    }

    /// A node that is not ready may lack instances, so its figures would raise false alerts.
    private func answerApps(_ ticket: Ticket, for viewer: Principals.Principal?, _ loop: LoopHandle)
    {
        worker.async {
            if let cause = whyNotReady {
                return loop.reply(ticket, Self.notReady, SharedBody(Array(cause.utf8)))
            }
            var census = metrics.queue.look { $0.appCensus(at: Clocks.now.monotonic) }
            if let viewer { census.apps.removeAll { !viewer.mayRead($0.app) } }
            let page = AppMetrics.page(of: census, appsMax: appsMax)
            loop.reply(ticket, Self.prometheus, SharedBody(page))
        }
    }

    private func answerReady(_ request: borrowing Request, _ loop: EventLoop) {
        let cause = whyNotReady
        reply(request, cause ?? "ok\n", cause == nil ? Self.text : Self.notReady, loop)
    }

    private var whyNotReady: String? {
        metrics.queue.look { node in
            if node.isStopping { return "not ready: this node is about to stop\n" }
            if node.isWaiting { return "not ready: \(Node.waiting)\n" }
            if node.isJoining || node.isTransferring {
                return "not ready: this node is copying the registry from the other nodes\n"
            }
            return node.isProtectedAtStart
                ? "not ready: this node has just started and refuses reads for a while\n" : nil
        }
    }

    private func reply(
        _ request: borrowing Request, _ text: String, _ head: ReplyHead, _ loop: EventLoop
    ) {
        loop.reply(request.ticket, head, SharedBody(Array(text.utf8)))
    }
}
