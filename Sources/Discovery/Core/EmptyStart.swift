/// Keeps a node that has started empty from taking its clients' lists away.
///
/// Such a node cannot tell a new cluster from one that has lost its records. Its clients can: they
/// renew instances that it does not know, or hold lists that it never gave. From the first such
/// sign to the end of its first minute, the node refuses every read whose answer would be
/// "nothing". Clients of all protocols keep their lists after a refusal.
struct EmptyStart {
    /// Providers renew every 30 s, so each has had two chances to register again.
    static let length = Duration.minute

    /// When the node was made, wall nanoseconds.
    let began: Int64
    /// When the first minute ends, monotonic.
    private(set) var end: Int64
    /// Whether a client has shown that it knows more than the node.
    var isBehindClients = false
    /// Whether a client was given a catalog with an app, and so has a reason to ask for deltas.
    var hasGivenCatalog = false

    init(at now: Moment) { (began, end) = (now.wall, now.monotonic.addingSaturated(Self.length)) }

    /// The minute counts from the opening of the port, because no provider could register before.
    mutating func portOpens(at now: Int64) {
        if end != .min { end = now.addingSaturated(Self.length) }
    }

    /// Called when a peer has told everything.
    mutating func finish() { end = .min }

    /// Whether `known` names a list from before the start, and another one than `present` does.
    func isFromBefore(_ known: Int64, present: Int64) -> Bool {
        known > 0 && LatestTimestamp.isEarlier(known, than: began)
            && LatestTimestamp.differ(known, present)
    }
}

// Some functions here are inlined because the compiler would copy the whole node for each call.
extension Node {
    /// Until when the node refuses to say "nothing", monotonic.
    @inline(__always)
    var withholdsEmptyUntil: Int64 {
        emptyStart.isBehindClients && !saving.hasRestoredAll ? emptyStart.end : .min
    }

    @inline(__always)
    func withholdsEmpty(at now: Int64) -> Bool { now < withholdsEmptyUntil }

    /// Whether the node holds enough to tell a client that its list has become empty.
    @inline(__always)
    func mayTakeListAway(at now: Int64) -> Bool {
        cluster.completeFrom <= now && !withholdsEmpty(at: now)
    }

    /// `latest`: the client's timestamp; 0 if it shows no list.
    @inline(__always)
    func mayReportEmpty(to latest: Int64, at now: Moment) -> Bool {
        latest <= 0 || mayTakeListAway(at: now.monotonic)
    }

    /// Whether a held wait may hear that its last instance has gone. A client with this node's own
    /// list always may: all that it could keep has been removed here.
    @inline(__always)
    func mayReportEmptying(to waiting: Watchers.Subscription, at now: Moment) -> Bool {
        !withholdsEmpty(at: now.monotonic)
            || !LatestTimestamp.differ(waiting.latest, waiting.latestHere)
    }

    /// Whether the node holds no instance but those of nodes.
    var holdsOnlyNodes: Bool {
        mutating get {
            let nodes = nodesApp.map { registry.applications[Int($0)].instanceCount }
            return registry.instanceCount == nodes ?? 0
        }
    }

    // MARK: Signs that a client knows more

    /// An instance that was cancelled or evicted here is no sign: the node knows what became of it.
    mutating func noteUnknown(_ key: Span<UInt8>, renewedBy sender: Sender, at now: Int64) {
        guard now < emptyStart.end, sender.isClient, !emptyStart.isBehindClients else { return }
        let key = InstanceKey(packed: key.copied)
        emptyStart.isBehindClients =
            cancels.version(of: key, at: now) == nil && evictions.version(of: key, at: now) == nil
    }

    /// Called when the lookup for a heartbeat has found nothing.
    mutating func noteUnknown(_ lookup: Lookup) {
        switch lookup {
        case .app: break
        case .host(let app, let hostname):
            var key = app.packed
            let zone = Array(settings.zone.utf8)
            if PackedKey.append(zone.span, to: &key), PackedKey.append(hostname.span, to: &key) {
                noteUnknown(key.span, renewedBy: .client, at: lastStep)
            }
        case .id(let env, let id, _, _, _):
            let subject = externalIDs.subject(env: env.span, id: id.span)
            if externalIDs.slots(of: subject).isEmpty, externalIDs.removal(of: subject) == .min {
                emptyStart.isBehindClients = true
            }
        }
    }

    /// The list of nodes is no sign, because it says nothing of the instances.
    mutating func noteTimestamps(of polledApps: [PolledApp], zone: [UInt8]?) {
        for polled in polledApps where !polled.isNodesApp {
            let present = polled.app.map { registry.applications[Int($0)].latest(in: zone) }
            if emptyStart.isFromBefore(polled.latest, present: present ?? registry.emptyLatest) {
                emptyStart.isBehindClients = true
            }
        }
    }
}
