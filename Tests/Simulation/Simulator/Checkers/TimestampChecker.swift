import DiscoveryCore

/// Checks that the `latest_timestamp` of an application grows with every change of its content
/// while a process runs, and that it stands for only one content on all nodes. Also checks that no
/// poll is answered with what its client has already.
final class TimestampChecker: Checker {
    let name = "timestamps"

    private struct Known {
        var latest: Int64
        var signature: UInt64
        var incarnation: Int
    }

    private struct Place: Hashable {
        let host: Int
        let app: Int
        let zone: String
    }

    private struct Name: Hashable {
        let app: Int
        let latest: Int64
    }

    private struct Told: Hashable {
        let name: Name
        let zone: String
    }

    private var known: [Place: Known] = [:]
    /// The content that was told under each timestamp, and the host that told it.
    private var named: [Told: (signature: UInt64, host: Int)] = [:]
    /// Timestamps that stood for two contents. Only 20 bits tell contents apart, so this happens by
    /// chance once in very many runs, but not twice in one run.
    private var coincidences: Set<Name> = []

    func see(_ observation: Observation, _ world: World) -> String? {
        guard
            case .answered(let host, _, let request, .apps(let views, missing: _)) =
                observation,
            case .client(.poll(let app, let latest, let zone, hold: _)) = request.request,
            let view = views.first
        else { return nil }
        // A timestamp from another node may be ahead of this node. Then it is right that a change
        // here is told with a smaller one.
        let isOwn = isFromHere(request.sender, host, world)
        if view.latest <= latest, isOwn || request.step == world.stepCount {
            return "\(host.name) told a poll of app.\(app) what it had: asked with "
                + "\(Trace.version(latest)), got \(Trace.version(view.latest))"
        }
        return grows(Place(host: host.index, app: app, zone: zone), view, host, world)
            ?? names(
                Told(name: Name(app: app, latest: view.latest), zone: zone), view, host, world)
    }

    private func names(
        _ told: Told, _ view: AppView, _ host: Host, _ world: World
    ) -> String? {
        let signature = Names.signature(view)
        guard let before = named[told], before.signature != signature else {
            named[told] = (signature, host.index)
            return nil
        }
        coincidences.insert(told.name)
        if coincidences.count < 2 { return nil }
        return "\(host.name), app.\(told.name.app): \(Trace.version(told.name.latest)) for another "
            + "content than at \(world.hosts[before.host].name)"
    }

    /// Whether the timestamp in the poll came from this very process.
    private func isFromHere(
        _ sender: Message.Sender, _ host: Host, _ world: World
    ) -> Bool {
        guard case .watcher(let index, let serial) = sender,
            world.watchers[index].serial == serial, let source = world.watchers[index].source
        else { return false }
        return source.host == host.index && source.incarnation == host.incarnation
    }

    private func grows(_ place: Place, _ view: AppView, _ host: Host, _ world: World) -> String? {
        let now = Known(
            latest: view.latest, signature: Names.signature(view), incarnation: host.incarnation)
        defer { known[place] = now }
        guard let before = known[place] else { return nil }
        let what =
            "\(host.name), app.\(place.app): \(Trace.version(before.latest)), then "
            + Trace.version(now.latest)
        // A new process does not continue the timestamps of the one before.
        if before.incarnation != now.incarnation { return nil }
        if now.latest < before.latest { return "went back: \(what)" }
        if now.latest == before.latest, now.signature != before.signature {
            return "the same for two contents: \(what)"
        }
        return nil
    }
}
