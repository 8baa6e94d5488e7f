/// An update of a split that waits until the peers have said whether they know a later split.
///
/// The update replaces the split as a whole. Built on an outdated one, it would undo a rollback
/// that is still on its way over a slow link.
struct UpdateSurvey {
    let preview: TrafficPreview
    fileprivate var fanOut: FanOut
    /// The latest version of the split that a peer has sent.
    fileprivate var latest = RecordVersion.min
}

extension Node {
    /// Asks the peers for the split's bucket, as anti-entropy would. The response is not merged,
    /// because the split may be waiting at the `ActionGate`.
    mutating func survey(_ preview: TrafficPreview, in step: inout Step) {
        let key = preview.request.subject.key
        let entries = records.entries(in: [registry.bucket(of: key)], bytesMax: .max)
        let fanOut = cluster.fanOut(.entries(entries), in: &step) { !$0.lacks(.init(keeping: key)) }
        keep(UpdateSurvey(preview: preview, fanOut: fanOut), in: &step)
    }

    /// Returns false unless a survey has made the call.
    mutating func takeForUpdate(_ reply: PeerReply, to call: UInt64, in step: inout Step) -> Bool {
        guard let index = updateSurveys.firstIndex(where: { $0.fanOut.awaits(call) }) else {
            return false
        }
        var survey = updateSurveys.remove(at: index)
        let address = survey.fanOut.take(call)
        if case .answered(.entries(let differences)) = reply.outcome, differences.bucketCount > 0 {
            for record in differences.records
            where record.key == survey.preview.request.subject.key
                && !step.isTooFarAhead(record.version)
            {
                survey.latest = max(survey.latest, record.version)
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
