/// A question to all peers, until each has responded or its call has failed. The results of these
/// calls say nothing about a peer's state.
struct Survey {
    /// The client that asks, and what the peers have said so far.
    enum Subject {
        case why(EventSurvey)
        case consumers(RequestID, ConsumerReport)
        /// `latest`: the latest version of the split that a peer has sent.
        case splitUpdate(TrafficPreview, latest: RecordVersion)
        /// A round of the `EventSync`.
        case eventSync
    }

    var subject: Subject
    /// See `Batch.places`. The calls go on if the client hangs up, and so does the survey.
    var permit: (any Sendable)?
    /// The addresses of the peers that have yet to respond, by the number of the call.
    fileprivate var missing: [UInt64: String] = [:]
    /// The addresses of the peers that were asked or are unreachable.
    fileprivate var members: Set<String> = []
    /// The addresses of the peers that have given no answer.
    fileprivate var unheard: [String] = []

    var preview: TrafficPreview? {
        if case .splitUpdate(let preview, _) = subject { preview } else { nil }
    }

    /// Whether the peer is known to have nothing to say, and so is neither asked nor reported as
    /// unreachable.
    fileprivate func leavesOut(_ peer: Peer) -> Bool {
        switch subject {
        case .why, .splitUpdate: peer.isBilibili
        case .consumers, .eventSync: false
        }
    }
}

extension Node {
    mutating func survey(
        _ subject: Survey.Subject, asking query: Exchange, permit: (any Sendable)? = nil,
        in step: inout Step
    ) {
        var survey = Survey(subject: subject, permit: permit)
        for peer in cluster.otherPeers where !(peer.isReachable && survey.leavesOut(peer)) {
            survey.members.insert(peer.address)
            if peer.isReachable, !peer.isBilibili,
                let call = cluster.ask(peer.address, query, in: &step)
            {
                survey.missing[call] = peer.address
            } else {
                survey.unheard.append(peer.address)
            }
        }
        keepOrFinish(survey, in: &step)
    }

    /// Returns false unless a survey has made the call.
    mutating func takeForSurvey(_ reply: PeerReply, to call: UInt64, in step: inout Step) -> Bool {
        guard let index = surveys.firstIndex(where: { $0.missing[call] != nil }),
            let address = surveys[index].missing.removeValue(forKey: call)
        else { return false }
        var survey = surveys.remove(at: index)
        switch (survey.subject, reply.outcome) {
        case (.why(var found), .answered(.events(let events))):
            found.add(events.prefix(EventSurvey.eventsPerResponseMax), from: call, registry)
            survey.subject = .why(found)
        case (.consumers(let id, var report), .answered(.consumers(let page))):
            report.pages.append((address, page))
            survey.subject = .consumers(id, report)
        case (.splitUpdate(let preview, let latest), .answered(.entries(let differences)))
        where differences.bucketCount > 0:
            let versions = differences.records.filter { $0.key == preview.request.subject.key }
                .map(\.version).filter { !step.isTooFarAhead($0) }
            survey.subject = .splitUpdate(preview, latest: versions.reduce(latest, max))
        case (.eventSync, .answered(.eventSync(let page))):
            guard feed.eventSync.take(page, from: address, registry, in: &step) else { break }
            if let query = feed.eventSync.nextQuery(eventCount: step.journal.events.total),
                let next = cluster.ask(address, query, in: &step)
            {
                survey.missing[next] = address
            } else {
                survey.unheard.append(address)
            }
        default: survey.unheard.append(address)
        }
        keepOrFinish(survey, in: &step)
        return true
    }

    private mutating func keepOrFinish(_ survey: Survey, in step: inout Step) {
        guard survey.missing.isEmpty else { return surveys.append(survey) }
        let unheard = survey.unheard.sorted()
        switch survey.subject {
        case .why(let found): respond(to: found, unheard: unheard, in: &step)
        case .consumers(let id, var report):
            report.unheard = unheard
            let view = watches.catalogOfAllEnvs(of: registry, at: step.now)
            step.respond(to: id, .consumers(report, view))
        case .splitUpdate(var preview, let latest):
            preview.hasUnreachablePeer = !unheard.isEmpty
            continueUpdate(preview, latestAtPeers: latest, in: &step)
        case .eventSync: feed.endRound(of: survey.members, unheard: unheard, in: &step)
        }
    }
}
