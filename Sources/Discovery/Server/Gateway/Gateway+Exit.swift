internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// How a request leaves the gateway: its outcome is audited, encoded, sent and counted.
extension Gateway {
    func clientLeft(_ ticket: Ticket) {
        _ = pending.remove(ticket)
        audit.end(ticket, .unknown)
    }

    /// Responds to a request of this loop, unless it is over.
    func deliver(_ outcome: Outcome, to ticket: Ticket) {
        guard let request = pending.remove(ticket) else { return }
        guard let followUps = request.followUps else { return finish(request, with: outcome) }
        finish(request, with: followUps.replacing(outcome))
    }

    /// Responds when the loop has room. `LargeResponses` may end thousands of requests at once.
    func deliver(_ encoded: EncodedResponse, to ticket: Ticket) {
        lists.add(encoded, on: loop) { [self, flow = encoded.flow] response in
            if let request = pending.remove(ticket) { send(response, to: request, in: flow) }
        }
    }

    func finish(_ request: PendingRequest, with outcome: Outcome) {
        if !audit.isEmpty { audit.end(request.ticket, .finished(outcome)) }
        if case .refused(.overloaded, let message) = outcome {
            LoopLog.limitReached(message, by: request.source)
        }
        if request.logsRefusal, case .refused(.invalid, let message) = outcome {
            context.audit.noteRefusal(
                "a write refused: \(message) (from \(request.source))", .refusedWrites,
                from: request.source)
        }
        switch responder.respond(to: outcome, with: request.encoder, gzip: request.acceptsGzip) {
        case .inBuffer(let own):
            guard let head = head(endingWith: own, request) else { return }
            var body = responder.buffer
            if let conventions = request.conventions, case .outcome(let code) = head.code {
                body = conventions.explain(body, code: code) ?? body
            }
            loop.reply(request.ticket, sent(head, to: request), body.span)
            count(head, for: request)
        case .shared(let response) where loop.sendsAtOnce(response.body):
            send(response, to: request, in: outcome.flow(of: response.body))
        case .shared(let response):
            keep(request)
            let encoded = EncodedResponse(
                response, to: outcome, with: request.encoder, gzip: request.acceptsGzip,
                for: request.ticket)
            deliver(encoded, to: request.ticket)
        case .outOfMemory: finish(request, with: Responder.outOfMemory)
        case .tooLargeForTurn: offload(outcome, for: request)
        }
    }

    private func offload(_ outcome: Outcome, for request: PendingRequest) {
        do throws(Rejection) {
            try context.large.add(
                outcome, with: request.encoder, gzip: request.acceptsGzip, for: request.ticket,
                from: request.source,
                percentMax: loop.sourcePercentMax)
            keep(request)
        } catch {
            // The lease is renewed already, so the client is told that, without its instance.
            let isRenewed = if case .renewed = outcome { true } else { false }
            finish(request, with: isRenewed ? .done() : error.outcome)
        }
    }

    /// Keeps a request that has its outcome. Unless the node has held it, its wait is timed.
    private func keep(_ request: PendingRequest) {
        var request = request
        if request.waitStart == loop.monotonicNanoseconds { request.waitStart = nil }
        pending.insert(request)
    }

    func send(
        _ response: Response, to request: PendingRequest, in flow: @autoclosure () -> Flow? = nil
    ) {
        guard let head = head(endingWith: response.head, request) else { return }
        loop.reply(request.ticket, sent(head, to: request), response.body, in: flow())
        count(head, for: request)
    }

    @inline(__always)
    private func sent(_ head: ResponseHead, to request: borrowing PendingRequest) -> ReplyHead {
        let http = stated(head, for: request.audience)
        guard let conventions = request.conventions, case .outcome(let code) = head.code else {
            return http
        }
        return conventions.adapt(http, code: code)
    }

    /// Nil if the request goes on with another operation.
    @inline(__always)
    private func head(endingWith head: ResponseHead, _ request: PendingRequest) -> ResponseHead? {
        guard let followUps = request.followUps else { return head }
        let waited = Int64(clamping: loop.monotonicNanoseconds) - Int64(clamping: request.start)
        if let last = followUps.end(after: head, waited: TimeSpan(nanoseconds: waited)) {
            return last
        }
        if resumed.isEmpty { loop.handle.wake() }
        resumed.append(request.ticket)
        var request = request
        if head.version != nil { request.waitStart = request.start }
        pending.insert(request)
        return nil
    }

    private func count(_ head: ResponseHead, for request: PendingRequest) {
        let wasHeld = request.waitStart.map { $0 != loop.monotonicNanoseconds } ?? false
        responses.append(
            .init(row: request.row, code: head.code, start: wasHeld ? nil : request.start))
    }

    func turnEnded() {
        responder.turnEnded()
        if responses.isEmpty { return }
        counts.record(responses, endingAt: Clocks.monotonic)
        responses.removeAll(keepingCapacity: true)
    }
}
