/// The queries of clients about consumers that wait for peers.
struct ConsumerQueries {
    struct Survey {
        let id: RequestID
        /// See `Batch.places`. The calls go on if the client hangs up, and so does the survey.
        let permit: (any Sendable)?
        var report: ConsumerReport
        var fanOut: FanOut
    }

    private var open: [Survey] = []

    func awaits(_ call: UInt64) -> Bool { open.contains { $0.fanOut.awaits(call) } }

    /// Returns the survey if it has no peer to wait for.
    mutating func keepUnlessDone(_ survey: Survey) -> Survey? {
        guard survey.fanOut.isDone else {
            open.append(survey)
            return nil
        }
        var done = survey
        done.report.unheard = survey.fanOut.unheard.sorted()
        return done
    }

    /// Returns the survey if this was the last response that it waited for.
    mutating func take(_ reply: PeerReply, to call: UInt64) -> Survey? {
        guard let index = open.firstIndex(where: { $0.fanOut.awaits(call) }) else { return nil }
        var survey = open.remove(at: index)
        let address = survey.fanOut.take(call) ?? ""
        if case .answered(.consumers(let page)) = reply.outcome {
            survey.report.pages.append((address, page))
        } else {
            survey.fanOut.unheard.append(address)
        }
        return keepUnlessDone(survey)
    }
}
