import DiscoveryBilibiliNodes
import DiscoveryCore

/// How a bilibili node answers requests, and which of them it passes on.
extension BilibiliNode {
    func handle(_ id: RequestID, _ content: Message.Content, at now: Moment) {
        switch content {
        case .left: break
        case .client(let request): handle(id, request, at: now)
        case .peer(let request):
            switch request {
            case .nodes where isProtected(at: now), .fetchAll where isProtected(at: now):
                answer(id, Reply(code: -500))
            case .nodes: answer(id, Reply(code: 0))
            case .fetchAll:
                answer(id, Reply(code: 0, all: sortedKeys.compactMap { record($0, at: now) }))
            case .write(let write): handle(id, write, at: now)
            case .set(let changes, let version, let isSameZone):
                set(
                    id, changes, version: version, replicates: !isSameZone, isOnlyOwnZone: true,
                    at: now)
            // The path is unknown to a bilibili node.
            case .exchange: answer(id, Reply(code: 404))
            }
        }
    }

    private func isProtected(at now: Moment) -> Bool { now.monotonic < protectedUntil }

    private func handle(_ id: RequestID, _ request: ClientRequest, at now: Moment) {
        switch request {
        case .register(let registration):
            register(
                id, registration.key, registration.content, registration.status,
                version: RecordVersion(at: now.wall),
                replicates: true, isOnlyOwnZone: false, at: now)
        case .renew(let key):
            guard renew(key, at: now) != nil else { return answer(id, Reply(code: -404)) }
            relay(id, key, .renew, isOnlyOwnZone: isForeign(key))
        case .cancel(let key): cancel(id, key, replicates: true)
        case .set(let change):
            set(
                id, [change], version: RecordVersion(at: now.wall), replicates: true,
                isOnlyOwnZone: false, at: now)
        case .poll: answer(id, Reply(code: -304))
        }
    }

    private func handle(_ id: RequestID, _ write: BilibiliWrite, at now: Moment) {
        switch write.action {
        case .register(let state):
            register(
                id, write.key, state.contentForBilibili, state.statusForBilibili,
                version: write.version > .zero ? write.version : RecordVersion(at: now.wall),
                replicates: !write.isSameZone, isOnlyOwnZone: true, at: now)
        case .renew:
            guard let stored = renew(write.key, at: now) else {
                return answer(id, Reply(code: -404))
            }
            guard write.isSameZone else {
                return relay(id, write.key, .renew, isOnlyOwnZone: isForeign(write.key))
            }
            // A bilibili node renews first, and compares the versions only then.
            let record = record(write.key, at: now)
            if write.version > stored.version {
                return answer(id, Reply(code: -404, record: record))
            }
            if write.version < stored.version {
                return answer(id, Reply(code: -409, record: record))
            }
            answer(id, Reply(code: 0, record: record))
        // A bilibili node ignores the version of a deregistration.
        case .cancel: cancel(id, write.key, replicates: !write.isSameZone)
        }
    }

    /// Whether the instance is in another zone. For renewals and deregistrations a bilibili node
    /// takes this as the zone that the request came from.
    private func isForeign(_ key: InstanceKey) -> Bool {
        Array(key.packed[key.zone.range]) != Array(zone.utf8)
    }

    private func register(
        _ id: RequestID, _ key: InstanceKey, _ content: InstanceContent, _ status: InstanceStatus,
        version: RecordVersion, replicates: Bool, isOnlyOwnZone: Bool, at now: Moment
    ) {
        _ = store(key, content, status, version: version, at: now)
        guard replicates else { return answer(id, Reply(code: 0)) }
        // Passes on what the caller sent, even if it was rejected here.
        replicate(
            id, key, .register, isOnlyOwnZone: isOnlyOwnZone, content, status, version,
            to: neighbours)
    }

    private func cancel(_ id: RequestID, _ key: InstanceKey, replicates: Bool) {
        guard let stored = remove(key) else { return answer(id, Reply(code: -404)) }
        guard replicates else { return answer(id, Reply(code: 0)) }
        // A bilibili node gives no version with a deregistration.
        replicate(
            id, key, .cancel, isOnlyOwnZone: isForeign(key), stored.content, stored.status, .zero,
            to: neighbours)
    }

    private func set(
        _ id: RequestID, _ changes: [SetRequest.Change], version: RecordVersion, replicates: Bool,
        isOnlyOwnZone: Bool, at now: Moment
    ) {
        var code = 0
        for change in changes {
            guard var stored = instances[change.key] else {
                code = -400
                break
            }
            if let status = change.status { stored.status = status }
            stored.content = change.metadata.laid(over: stored.content) ?? stored.content
            stored.version = version > .zero ? version : RecordVersion(at: now.wall)
            instances[change.key] = stored
        }
        guard replicates else { return answer(id, Reply(code: code)) }
        // A bilibili node passes an update on even if it failed here.
        waiting[id] = Waiting(calls: 1, code: code)
        for (address, isSameZone) in receivers(isOnlyOwnZone: isOnlyOwnZone, of: neighbours) {
            waiting[id]?.calls += 1
            call(
                .set(changes, version: version, isSameZone: isSameZone),
                CallPurpose(request: id, address: address, isSameZone: isSameZone, isSet: true))
        }
        settle(id)
    }

    func answer(_ id: RequestID, _ reply: Reply) { acts.append(.answer(id, reply)) }
}
