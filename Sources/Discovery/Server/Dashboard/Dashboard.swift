internal import DashboardFiles
internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryShared
internal import DiscoveryWire
internal import Dispatch
internal import Synchronization

/// The dashboard on the admin address: its files, and the answers to its questions. Everything is
/// made on a queue of its own.
final class Dashboard: Sendable {
    private struct State {
        var picture: RegistryPicture?
        /// Until when `picture` answers, monotonic.
        var pictureEnd = Int64.min
        /// Browsers that wait until something changes.
        var waiting: [Waiting] = []
        var isWatching = false
    }

    private struct Waiting {
        let ticket: Ticket
        let loop: LoopHandle
        let seen: String
        let deadline: Int64
    }

    private let queue: NodeQueue
    private let identity: NodeIdentity
    private let overdueAfter: Int64
    private let lease: Int64
    /// Whether operators may drain instances here.
    private let allowsActions: Atomic<Bool>
    /// Drawn at each start, so that a counter from before a restart is not taken for the present
    /// one.
    private let start = UInt32.random(in: .min ... .max)
    private let worker = DispatchQueue(label: "discovery.dashboard", qos: .utility)
    private let state = Mutex(State())

    private static let watchPause = DispatchTimeInterval.milliseconds(200)
    /// Browsers show how long ago each program renewed, and renewals are no changes. So they ask
    /// again after this time in any case.
    private static let hold = 3 * Duration.second
    private static let waitingMax = 100

    init(
        queue: NodeQueue, identity: NodeIdentity, overdueAfter: Int64, lease: Int64,
        hasActions: Bool
    ) {
        self.queue = queue
        self.identity = identity
        self.overdueAfter = overdueAfter
        self.lease = lease
        allowsActions = Atomic(hasActions)
    }

    private var hasActions: Bool { allowsActions.load(ordering: .relaxed) }

    func allowActions(_ isAllowed: Bool) { allowsActions.store(isAllowed, ordering: .relaxed) }

    /// What the page asks the node to do, if that is allowed. It is answered like the same request
    /// to the public port.
    func action(_ path: String) -> Route? {
        switch path {
        case "/ui/drain" where hasActions: .drain
        case "/ui/undrain" where hasActions: .undrain
        default: nil
        }
    }

    /// Nothing may come from elsewhere, and no text of a client can become markup.
    private static let headers = [
        (
            name: "Content-Security-Policy",
            value: "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; "
                + "img-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
                + "require-trusted-types-for 'script'; trusted-types 'none'"
        ),
        (name: "X-Content-Type-Options", value: "nosniff"),
        (name: "Referrer-Policy", value: "no-referrer"), (name: "Cache-Control", value: "no-cache"),
    ]

    private static let json = ReplyHead(
        status: 200, reason: "OK", contentType: "application/json; charset=utf-8", headers: headers)

    private static let files = makeFiles()

    private static func makeFiles() -> [String: (head: ReplyHead, body: SharedBody)] {
        var files: [String: (head: ReplyHead, body: SharedBody)] = [:]
        var number: Int32 = 0
        while let file = unsafe dashboard_file_at(number)?.pointee {
            number += 1
            let bytes = unsafe UnsafeBufferPointer(start: file.bytes, count: Int(file.count))
            let head = ReplyHead(
                status: 200, reason: "OK", contentType: unsafe String(cString: file.type),
                headers: headers)
            files[unsafe String(cString: file.path)] = (head, SharedBody(unsafe Array(bytes)))
        }
        return files
    }

    /// Answers the request if it is for the dashboard. Returns false if it is not.
    func answer(_ path: String, _ query: [String: String], _ ticket: Ticket, _ loop: EventLoop)
        -> Bool
    {
        if let file = Dashboard.files[path] {
            loop.reply(ticket, file.head, file.body)
            return true
        }
        guard path.hasPrefix("/ui/") else { return false }
        let (handle, name) = (loop.handle, String(path.dropFirst("/ui/".count)))
        let page = DashboardAnswers.Page(rawValue: name)
        guard page != nil || name == "changes" else { return false }
        worker.async { [self] in
            if let page {
                let picture = picture()
                let answers = DashboardAnswers(
                    queue: queue, picture: picture, identity: identity, lease: lease,
                    query: query)
                var members = answers.answer(page)
                members["changes"] = .text(counter(picture.eventCount))
                members["overdueAfter"] = .milliseconds(overdueAfter)
                members["lease"] = .milliseconds(lease)
                members["hasActions"] = .boolean(hasActions)
                reply(.record(members), to: ticket, handle)
            } else {
                wait(
                    Waiting(
                        ticket: ticket, loop: handle, seen: query["since"] ?? "",
                        deadline: Clocks.now.monotonic + Dashboard.hold))
            }
        }
        return true
    }

    private func reply(_ answer: JSONTree, to ticket: Ticket, _ loop: LoopHandle) {
        loop.reply(ticket, Dashboard.json, SharedBody(Array(answer.json.utf8)))
    }

    /// All browsers share a picture. It is used for half a second, or for four times as long as it
    /// took to make: so making pictures takes a fifth of a core at most. Then it is dropped,
    /// because a picture of a million instances is large.
    private func picture() -> RegistryPicture {
        let start = Clocks.now.monotonic
        let known = state.withLock { $0.pictureEnd > start ? $0.picture : nil }
        if let known { return known }
        let picture = RegistryPicture(queue, overdueAfter: overdueAfter)
        let now = Clocks.now.monotonic
        let use = max(Duration.second / 2, 4 * (now - start))
        state.withLock { state in
            state.picture = picture
            state.pictureEnd = now + use
        }
        worker.asyncAfter(deadline: .now() + .nanoseconds(Int(use))) { [self] in
            state.withLock { if $0.pictureEnd <= Clocks.now.monotonic { $0.picture = nil } }
        }
        return picture
    }

    // MARK: Changes

    private func counter(_ eventCount: Int) -> String { "\(start).\(eventCount)" }

    /// Holds the request until something has changed since the counter that the browser has seen.
    private func wait(_ waiting: Waiting) {
        let (isFirst, surplus) = state.withLock { state in
            let isFull = state.waiting.count >= Dashboard.waitingMax
            let surplus = isFull ? state.waiting.removeFirst() : nil
            state.waiting.append(waiting)
            defer { state.isWatching = true }
            return (!state.isWatching, surplus)
        }
        if let surplus { reply(.record(["changes": .text("")]), to: surplus.ticket, surplus.loop) }
        if isFirst { watch() }
    }

    private func watch() {
        let (counter, now) = (counter(queue.look { $0.eventCount }), Clocks.now.monotonic)
        let (told, goesOn) = state.withLock { state in
            let told = state.waiting.filter { $0.seen != counter || $0.deadline <= now }
            state.waiting.removeAll { $0.seen != counter || $0.deadline <= now }
            state.isWatching = !state.waiting.isEmpty
            return (told, state.isWatching)
        }
        for waiting in told {
            reply(.record(["changes": .text(counter)]), to: waiting.ticket, waiting.loop)
        }
        if goesOn {
            worker.asyncAfter(deadline: .now() + Dashboard.watchPause) { [self] in watch() }
        }
    }
}
