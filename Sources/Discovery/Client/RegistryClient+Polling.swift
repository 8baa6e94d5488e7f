internal import DiscoveryClientRules
internal import DiscoveryJSONAndForms

#if Integrations
internal import Logging
#endif

/// Follows apps. Each poll asks for up to `appsPerPoll` of them.
extension RegistryClient {
    /// A group of apps that are polled for with one request.
    struct Poll {
        /// The apps in the order in which they were first followed.
        var appIDs: [String] = []
        var task: Task<RegistryAPI.Polled, any Error>?
        var cursor = PollCursor()
        /// Whether a task polls for these apps.
        var isRunning = false
        /// Whether no app may be added, because a node has refused this poll or a larger one.
        var isClosed = false
    }

    /// How many apps one poll asks for. A node accepts 1,000 unless its operator has changed that.
    static let appsPerPoll = 100
    /// How long the client waits, the first time, before it tries the nodes of its own zone again
    /// after all of them failed.
    static let homePauseFirst = Duration.seconds(60)

    // MARK: Followed apps

    /// Starts to poll for an app. Cancels the poll under way, so that the next one includes it.
    func follow(_ appID: String) {
        if apps[appID] != nil { return }
        guard RegistryAPI.isUsable(appID) else {
            // A node would refuse the whole poll, with all other apps in it.
            logger.error(
                "the app's name is invalid, so its instances are not followed",
                metadata: ["appid": "\(appID)"])
            return
        }
        apps[appID] = App()
        let room = polls.firstIndex {
            !$0.isClosed && $0.appIDs.count < RegistryClient.appsPerPoll
        }
        if room == nil { polls.append(Poll()) }
        let number = room ?? polls.count - 1
        polls[number].appIDs.append(appID)
        polls[number].task?.cancel()
        start(number)
    }

    func start(_ number: Int) {
        if polls[number].isRunning { return }
        polls[number].isRunning = true
        startedPolls.continuation.yield(number)
    }

    /// Stops following the apps of a poll that were not used for `forgetAfter`.
    private func forgetUnused(_ number: Int) {
        let now = ContinuousClock.now
        // While no node answers, a forgotten list could not be fetched again.
        let mayForget = !isRegistryUnreachable
        let before = polls[number].appIDs
        defer {
            for appID in before where apps[appID] == nil { polls[number].cursor.forget(appID) }
        }
        polls[number].appIDs.removeAll { appID in
            guard appID != RegistryClient.nodesAppID, let app = apps[appID] else { return false }
            if !app.isUnused { apps[appID]?.lastUse = now }
            let isUnused =
                mayForget && app.isUnused && now - app.lastUse >= configuration.forgetAfter
            if isUnused { apps[appID] = nil }
            return isUnused
        }
    }

    // MARK: Polling

    /// Polls for the apps of `polls[number]`. Returns when none of them is followed any more.
    func pollForEver(_ number: Int) async {
        var pace = PollPace()
        while !Task.isCancelled {
            forgetUnused(number)
            if polls[number].appIDs.isEmpty {
                // New apps may use this poll.
                polls[number] = Poll()
                return
            }
            considerSwitch()
            guard let node = nodes.order.first else { return }
            let pause = await pollOnce(number, at: node, &pace)
            if let pause { do { try await Task.sleep(for: pause) } catch { return } }
        }
    }

    /// Switches all polls to another node when the switch interval is over, or sooner if failures
    /// have led the client out of its own zone.
    private func considerSwitch() {
        let now = ContinuousClock.now
        if nodes.isHome {
            homeAt = nil
        } else if homeAt == nil {
            homeAt = now + jittered(homePause)
        }
        guard now >= min(switchAt, homeAt ?? switchAt) else { return }
        nodes.switchOver()
        verifiedNode = nil
        switchAt = now + jittered(configuration.switchInterval)
        homeAt = nil
        // The longer the near nodes are unreachable, the less often they are tried.
        homePause = min(homePause * 2, configuration.switchInterval)
    }

    private func jittered(_ time: Duration) -> Duration {
        time * Double.random(in: 0.9...1.1, using: &random)
    }

    /// Polls a node once. Returns how long to wait before the next poll. Nil means not at all: the
    /// answer had news, the node held the poll, or the poll was cancelled.
    private func pollOnce(
        _ number: Int, at node: String, _ pace: inout PollPace
    ) async -> Duration? {
        // A node that did not answer the last poll is asked for everything, and answers at once if
        // it is reachable.
        let cursor = polls[number].cursor
        let time =
            node == cursor.node ? configuration.pollTimeout : configuration.requestTimeout
        let questions = polls[number].appIDs.map { appID -> (appID: String, latest: Int64) in
            // An app that was forgotten, and is followed again, begins anew.
            guard let snapshot = apps[appID]?.snapshot else { return (appID: appID, latest: 0) }
            let hasList = !snapshot.instances.isEmpty
            let latest = cursor.latest(of: appID, at: node, hasList: hasList, now: .now)
            return (appID: appID, latest: latest)
        }
        let began = ContinuousClock.now
        let api = self.api
        let cursors = questions.map { cursor.cursor(of: $0.appID, at: node) }
        let poll = Task {
            try await verify(node)
            return try await api.poll(questions, cursors: cursors, at: node, within: time)
        }
        polls[number].task = poll
        let result = await withTaskCancellationHandler {
            await poll.result
        } onCancel: {
            poll.cancel()
        }
        polls[number].task = nil
        let taken = ContinuousClock.now - began
        var outcome = PollPace.Outcome.noNews
        do {
            let answer = try result.get()
            if case .refused(let refusal) = answer { throw refusal.error }
            noteAnswer(of: node, to: number)
            if case .news(let news) = answer, await take(news, number, from: node) {
                outcome = .news
            }
        } catch {
            // Cancelled by `follow`, to poll for one more app, or because the client ends.
            if poll.isCancelled { return nil }
            outcome = .failure
            if Self.code(of: error).map(Self.blamesRequest) == true {
                await notePollRefused(number, at: node, error)
            } else {
                noteLoss(of: node, number, error)
            }
        }
        return pace.pause(after: outcome, in: taken, of: time, using: &random)
    }

    /// Takes in the answer of a poll. Returns whether it changed a list or a schedule.
    private func take(_ data: JSONTree, _ number: Int, from node: String) async -> Bool {
        let news = AppsAnswer.apps(in: polls[number].cursor.expand(data))
        var isNews = false
        for appID in polls[number].appIDs {
            guard let answer = news[appID] else { continue }
            _ = polls[number].cursor.heard(answer.latestTimestamp, of: appID)
            // An empty list is taken as it is: a node that has just started, and may lack
            // instances, does not send one.
            let snapshot = Snapshot(
                appID: appID, instances: answer.instances,
                latestTimestamp: answer.latestTimestamp, schedule: answer.schedule)
            if apps[appID]?.publish(snapshot) == true { isNews = true }
        }
        let nodesApp = RegistryClient.nodesAppID
        if news[nodesApp] != nil, let snapshot = apps[nodesApp]?.snapshot,
            await !learnNodes(snapshot, from: node)
        {
            polls[number].cursor.forget(nodesApp)
        }
        return isNews
    }

    // MARK: Answers and failures

    private func noteAnswer(of node: String, to number: Int) {
        polls[number].cursor.answered(by: node, now: .now)
        if nodes.order.first == node, nodes.isHome { homePause = RegistryClient.homePauseFirst }
        if isRegistryUnreachable {
            logger.notice("the registry answers", metadata: ["node": "\(node)"])
        }
        isRegistryUnreachable = false
    }

    private func noteLoss(of node: String, _ number: Int, _ error: any Error) {
        let metadata: Logger.Metadata = ["node": "\(node)", "reason": "\(error)"]
        if isRegistryUnreachable {
            logger.debug("the registry does not answer", metadata: metadata)
        } else {
            logger.warning(
                "the registry does not answer; the last known instances stay in use",
                metadata: metadata)
        }
        isRegistryUnreachable = true
        polls[number].cursor.forgetTimestamps(of: node)
        moveOn(from: node)
    }

    /// Whether the node says that the request is wrong: it has too many apps, or one that this node
    /// does not accept or this client may not read.
    private static func blamesRequest(_ code: ResultCode) -> Bool {
        [.invalid, .forbidden, .malformed].contains(code) || code.isTooLarge
    }

    /// Nil if no response has come.
    static func code(of error: any Error) -> ResultCode? {
        switch error {
        case DiscoveryError.refused(let code, _): ResultCode(code)
        case let bad as BadStatus: ResultCode(Int(bad.status))
        default: nil
        }
    }

    /// Splits a refused poll into halves, until the refused app has a poll of its own and does not
    /// affect the others. If the client may read none of its apps (-403), the poll stays whole. If
    /// the node refuses every poll, the client moves on to the next node.
    private func notePollRefused(_ number: Int, at node: String, _ error: any Error) async {
        polls[number].cursor.forgetTimestamps(of: node)
        let isOnlyNodes = polls[number].appIDs == [RegistryClient.nodesAppID]
        guard !isOnlyNodes, await answersAtAll(node) else {
            if !Task.isCancelled { noteLoss(of: node, number, error) }
            return
        }
        let appIDs = polls[number].appIDs
        let isForbidden = Self.code(of: error) == .forbidden
        if !isForbidden { polls[number].isClosed = true }
        if appIDs.count > 1, !isForbidden {
            let half = appIDs.count / 2
            polls[number].appIDs = Array(appIDs[..<half])
            polls.append(Poll(appIDs: Array(appIDs[half...]), isClosed: true))
            start(polls.count - 1)
            return
        }
        for appID in appIDs where apps[appID]?.isRefused == false {
            logger.warning(
                "the registry refuses to list the instances of an app",
                metadata: ["appid": "\(appID)", "reason": "\(error)"])
            apps[appID]?.isRefused = true
        }
    }

    /// Whether the node answers a poll for `infra.discovery`, which every client asks for.
    private func answersAtAll(_ node: String) async -> Bool {
        do {
            let answer = try await api.poll(
                [(appID: RegistryClient.nodesAppID, latest: 0)], at: node,
                within: configuration.requestTimeout)
            if case .refused = answer { return false }
            return true
        } catch {
            return false
        }
    }
}
