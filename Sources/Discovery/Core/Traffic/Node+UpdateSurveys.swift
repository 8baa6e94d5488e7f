/// An update of a split that waits until the peers have said whether they know a later split.
///
/// The update replaces the split as a whole. Built on an outdated one, it would undo a rollback
/// that is still on its way over a slow link.
struct UpdateSurvey {
    let preview: TrafficPreview
    fileprivate var fanOut: FanOut
    /// The latest change of the split that a peer has reported.
    fileprivate var latest = RecordVersion.min

    /// Only versions so near to the present count. Events outlive their records, and keep a version
    /// that a wrong clock has made.
    fileprivate static let window = 5 * TimeSpan.minute
}

extension Node {
    mutating func survey(_ preview: TrafficPreview, of app: AppKey, in step: inout Step) {
        let query = EventQuery(app: app, since: step.wall - UpdateSurvey.window)
        keep(
            UpdateSurvey(preview: preview, fanOut: cluster.fanOut(.events(query), in: &step)),
            in: &step)
    }

    /// Returns false unless a survey has made the call.
    mutating func takeForUpdate(_ reply: PeerReply, to call: UInt64, in step: inout Step) -> Bool {
        guard let index = updateSurveys.firstIndex(where: { $0.fanOut.awaits(call) }) else {
            return false
        }
        var survey = updateSurveys.remove(at: index)
        let address = survey.fanOut.take(call)
        if case .answered(.events(let events)) = reply.outcome {
            for event in events
            where event.subject == survey.preview.request.subject
                && (event.version.time - step.wall).magnitude < UpdateSurvey.window
            {
                survey.latest = max(survey.latest, event.version)
            }
        } else if let address {
            survey.fanOut.unheard.append(address)
        }
        keep(survey, in: &step)
        return true
    }

    /// Called when `later` is carried out. An update that arrived earlier would get the higher
    /// version, and undo a rollback. The refusal is final, so that no client repeats the update.
    mutating func refuseUpdates(overtakenBy later: TrafficPreview, in step: inout Step) {
        func isOvertaken(_ preview: TrafficPreview) -> Bool {
            preview.isUpdate && preview.arrived < later.arrived
                && preview.request.subject == later.request.subject
        }
        let cause = "a later command has changed the app's split while this update was waiting"
        for preview in previews + updateSurveys.map(\.preview) where isOvertaken(preview) {
            step.respond(to: preview.id, .refused(.invalid, cause))
        }
        previews.removeAll(where: isOvertaken)
        updateSurveys.removeAll { isOvertaken($0.preview) }
    }

    private mutating func keep(_ survey: UpdateSurvey, in step: inout Step) {
        guard survey.fanOut.isDone else { return updateSurveys.append(survey) }
        var preview = survey.preview
        if survey.latest > registry.traffic.rules[preview.request.subject.key]?.record.version
            ?? .min
        {
            let cause = "a later split of the app has not reached this node yet: try again"
            return step.respond(to: preview.id, .refused(.notReady, cause))
        }
        preview.missesPeer = !survey.fanOut.unheard.isEmpty
        previews.append(preview)
    }
}
