/// A call under way; see `EventLoop.call`. Loop thread only.
package final class PendingCall {
    let request: OutgoingCall
    /// When the call has to be over, on the steady clock.
    private let end: UInt64
    /// When the call began, or bytes last got through.
    var lastProgress: UInt64
    /// nil after `cancel`.
    private(set) var completion: ((CallOutcome) -> Void)?
    /// Whether the call is sent again, on a new socket, if its connection ends without a reply.
    var mayRetry = false
    /// Takes the status and each piece of the body as it arrives, which the reply then lacks.
    package var onBody: ((_ status: Int, _ piece: [UInt8]) -> Void)?
    weak var connection: CallConnection?

    init(_ request: OutgoingCall, at now: UInt64, _ completion: @escaping (CallOutcome) -> Void) {
        (self.request, self.completion) = (request, completion)
        (end, lastProgress) = (now + UInt64(request.timeoutMilliseconds) * 1_000_000, now)
    }

    /// When the call fails, unless it makes progress.
    var deadline: UInt64 {
        min(end, request.stallMilliseconds.map { lastProgress + UInt64($0) * 1_000_000 } ?? end)
    }

    /// Ends a call whose reply is not needed any more. The completion is not called.
    package func cancel() {
        (completion, onBody) = (nil, nil)
        connection?.close()
    }
}

package typealias CallOutcome = Result<CallReply, CallFailure>

/// The connections to other hosts. Their number is not limited here: whoever makes the calls limits
/// how many there are at once. `forward` holds thousands, so no call walks the busy connections.
struct CallPool {
    fileprivate(set) var all: [ObjectIdentifier: CallConnection] = [:]
    /// The most recently used last. No list is empty.
    fileprivate var idle: [CallAddress: [CallConnection]] = [:]
    /// The hosts whose names are being looked up, each with the connections that wait, in order.
    /// No list is empty: a look-up may hang, so the retry after a time-out starts another.
    fileprivate(set) var resolving: [CallAddress: [CallConnection]] = [:]

    mutating func removeResolving(_ connection: CallConnection) {
        guard let index = resolving[connection.address]?.firstIndex(where: { $0 === connection })
        else { return }
        resolving[connection.address]?.remove(at: index)
        if resolving[connection.address]?.isEmpty == true { resolving[connection.address] = nil }
    }

    mutating func addIdle(_ connection: CallConnection) {
        idle[connection.address, default: []].append(connection)
    }

    mutating func removeIdle(_ connection: CallConnection) {
        guard var list = idle.removeValue(forKey: connection.address) else { return }
        // A call takes the last connection, and the first one expires.
        let index =
            list.last === connection ? list.count - 1 : list.firstIndex { $0 === connection }
        if let index { list.remove(at: index) }
        if !list.isEmpty { idle[connection.address] = list }
    }
}

extension EventLoop {
    /// Sends a request to another host, on an idle connection or on a new one. The request may
    /// arrive twice. Loop thread only.
    ///
    /// Unless the call is cancelled, `completion` is called once, in this thread, and never before
    /// `call` has returned. When the loop stops, calls under way fail as `stopped`. A call made in
    /// answer to that is dropped.
    @discardableResult
    package func call(
        _ request: OutgoingCall, completion: @escaping (CallOutcome) -> Void
    ) -> PendingCall {
        preconditionOnLoop()
        let call = PendingCall(request, at: monotonicNanoseconds, completion)
        while let idle = callPool.idle[request.address]?.last, idle.isOutdated(by: request.resolved)
        {
            idle.close()
        }
        if hasStopped {
            call.cancel()
        } else if let idle = callPool.idle[request.address]?.last {
            // The host may close an idle connection at any time, also while a request is on its
            // way. Perhaps the host has read the request all the same.
            call.mayRetry = true
            idle.start(call)
        } else {
            let connection = CallConnection(self, to: request.address)
            callPool.all[ObjectIdentifier(connection)] = connection
            statistics.callConnections += 1
            connection.start(call)
        }
        return call
    }

    /// Tells the connection the addresses of its host. Connections to one host share a look-up,
    /// so that a burst needs one thread. False if there is no thread for it.
    func resolve(_ connection: CallConnection) -> Bool {
        let address = connection.address
        if callPool.resolving[address] == nil {
            let hasStarted = NameLookup.start(address.host, port: address.dialedPort) {
                [handle] outcome in
                handle.perform { loop in
                    let waiting = loop.callPool.resolving.removeValue(forKey: address) ?? []
                    for connection in waiting { connection.resolved(outcome) }
                }
            }
            if !hasStarted { return false }
        }
        callPool.resolving[address, default: []].append(connection)
        return true
    }

    func closed(_ connection: CallConnection) {
        callPool.all[ObjectIdentifier(connection)] = nil
        statistics.callConnections -= 1
    }
}
