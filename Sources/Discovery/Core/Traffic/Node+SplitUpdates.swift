/// An update of a split waits until the peers have said whether they know a later split.
///
/// The update replaces the split as a whole. Built on an outdated split, it would undo a rollback
/// that is still on its way over a slow link.
extension Node {
    /// Asks the peers for the split's bucket, as anti-entropy would. The response is not merged.
    mutating func beginUpdate(_ preview: TrafficPreview, in step: inout Step) {
        let bucket = registry.bucket(of: preview.request.subject.key)
        let entries = records.entries(in: [bucket], bytesMax: .max)
        survey(.splitUpdate(preview, latest: .min), asking: .entries(entries), in: &step)
    }

    mutating func continueUpdate(
        _ preview: TrafficPreview, latestAtPeers: RecordVersion, in step: inout Step
    ) {
        let held = registry.traffic.rules[preview.request.subject.key]?.record.version
        guard latestAtPeers > held ?? .min else { return previews.append(preview) }
        let cause = "a later split of the app has not reached this node yet: try again"
        step.respond(to: preview.id, .refused(.notReady, cause))
    }

    /// Called when `later` is carried out. An update that arrived earlier would get the higher
    /// version, and undo a rollback. The refusal is final, so that no client repeats the update.
    mutating func refuseUpdates(overtakenBy later: TrafficPreview, in step: inout Step) {
        let overtaken = removePreviews {
            $0.isUpdate && $0.arrived < later.arrived && $0.request.subject == later.request.subject
        }
        let cause = "a later command has changed the app's split while this update was waiting"
        for id in overtaken { step.respond(to: id, .refused(.invalid, cause)) }
    }
}
