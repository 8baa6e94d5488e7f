/// Only the nodes of an instance's zone discuss its time-out. Each node of another zone reads the
/// zone's results from one of those nodes, so an instance that stays down costs the link nothing.
extension HealthMonitor {
    /// A node that has read this node's log to its end, and gets one notice when the log grows.
    struct Reader {
        let address: String
        let position: ZoneResultPosition
    }

    var hasZoneResultQueries: Bool {
        mutating get {
            let end = table.zoneResults.end
            return followers.contains { $0.isReady } || readers.contains { $0.position != end }
        }
    }

    mutating func nextZoneResultQuery(to peer: String, bytesMax: Int, at now: Instant)
        -> ZoneResultQuery?
    {
        var query = ZoneResultQuery(sender: roster.ownID)
        if let reader = readers.firstIndex(where: { $0.address == peer }),
            readers[reader].position != table.zoneResults.end
        {
            readers.remove(at: reader)
            return query
        }
        guard
            let follower = followers.firstIndex(where: { $0.isReady && $0.source?.address == peer })
        else { return nil }
        (query.after, query.bytesMax) = (followers[follower].beginQuery(at: now), bytesMax)
        return query
    }

    // MARK: This node's log

    /// Nil for a notice.
    mutating func respond(
        to query: ZoneResultQuery, _ registry: Registry, _ heartbeats: Heartbeats, at now: Instant
    ) -> ZoneResultPage? {
        guard let after = query.after else {
            for index in followers.indices where followers[index].source?.id == query.sender {
                followers[index].noteNews(at: now)
            }
            return nil
        }
        let (end, view) = (table.zoneResults.end, view(heartbeats, at: now))
        let start = after.epoch == end.epoch ? min(after.count, end.count) : 0
        var (page, size) = (ZoneResultPage(), 0)
        (page.end.epoch, page.end.count) = (end.epoch, start)
        for position in (start..<end.count).prefix(visitsPerStep) where size <= query.bytesMax {
            page.end.count += 1
            guard let key = table.zoneResults[position] else { continue }
            let index = registry.find(key).flatMap(table.index)
            let zoneResult = index.map { self.zoneResult(on: $0, view) } ?? ZoneResult(key: key)
            page.zoneResults.append(zoneResult)
            size += zoneResult.sizeEstimate
        }
        (page.hasMore, page.panel) = (page.end != end, roster.digest(of: table.ownZone))
        if let address = roster.members.first(where: { $0.id == query.sender })?.address {
            readers.removeAll { $0.address == address }
            if !page.hasMore { readers.append(Reader(address: address, position: end)) }
        }
        return page
    }

    private func zoneResult(on index: Int, _ view: IndirectChecker.View) -> ZoneResult {
        let entry = table[index]
        var zoneResult = ZoneResult(key: entry.key)
        (zoneResult.signature, zoneResult.isDown) = (entry.signature, entry.isDown)
        if entry.isDown {
            zoneResult.response = indirect.jointResponse(on: index, entry, view)
            return zoneResult
        }
        let statuses =
            indirect[index]?.statuses
            ?? direct.response(on: index, entry, since: .min, view.heartbeats, at: view.time)
            .statuses
        if Set(statuses) == [.passing] {
            zoneResult.response = IndirectCheckResponse(statuses: statuses)
        }
        return zoneResult
    }

    // MARK: The logs of other zones

    mutating func chooseSources(at now: Instant) {
        followers.removeAll { [roster] in !roster.knows($0.zone) }
        for member in roster.members
        where member.zone != table.ownZone && !followers.contains(where: { $0.zone == member.zone })
        {
            followers.append(ZoneFollower(zone: member.zone))
        }
        for index in followers.indices { followers[index].chooseSource(roster, at: now) }
    }

    mutating func take(
        _ page: ZoneResultPage, from peer: String, _ registry: Registry, _ heartbeats: Heartbeats,
        at now: Instant
    ) {
        // A follower that has not asked yet has replaced the follower that the page is for.
        guard let follower = followers.firstIndex(where: { $0.source?.address == peer }),
            followers[follower].asked > .min
        else { return }
        let (zone, asked) = (followers[follower].zone, followers[follower].asked)
        let (digest, countMax) = (roster.digest(of: zone), registry.instanceCount + 65_536)
        if followers[follower].take(page, panel: digest, countMax: countMax, at: now) {
            reassignment.begin(count: table.entries.count)
        }
        for one in page.zoneResults {
            guard let index = registry.find(one.key).flatMap(table.index) else { continue }
            let (entry, panel) = (table[index], roster.panel(of: table[index]))
            indirect.hasten(index, at: now)
            guard entry.signature == one.signature, entry.zone == zone else { continue }
            if one.isDown { suspectOnAlarm(index, heartbeats, at: now) }
            guard let response = one.response, panel.isLocal, page.panel == digest else {
                continue
            }
            indirect.take(joint: response, of: panel, on: index, entry, asked: asked)
        }
    }

    /// Nil unless the nodes of another zone check the instance among themselves.
    func follower(of entry: CheckedInstance) -> ZoneFollower? {
        guard let follower = followers.first(where: { $0.zone == entry.zone }) else { return nil }
        return roster.panel(of: entry).isLocal ? follower : nil
    }

    /// Whether the log of the instance's zone says all that a round of indirect checks would.
    func isAnsweredByLog(_ index: Int, at now: Instant) -> Bool {
        let (entry, agreement) = (table[index], indirect[index]?.agreement)
        guard let follower = follower(of: entry), follower.isTrusted(at: now),
            !entry.hasUnconfirmedReport, !indirect.isAsked(index, at: now)
        else { return false }
        if entry.isDown, entry.timeout?.listing != .rechecking {
            if follower.isCatchingUp { return true }
            return follower.isDown(entry) && indirect[index]?.statuses.contains(.timedOut) == true
        }
        guard let agreement else { return false }
        return follower.isDown(entry) ? agreement.isConfirmed : entry.port?.hasLeaseEnded == false
    }

    /// When to ask about a port whose own zone gets `time` to reach a result first. Whole seconds
    /// put the requests about many ports into one message.
    func firstRound(of index: Int, after time: TimeSpan, at now: Instant) -> Instant {
        guard let follower = follower(of: table[index]), follower.isTrusted(at: now),
            !follower.isDown(table[index])
        else { return now }
        return Instant(0) + ((now + time - Instant(0)) / TimeSpan.second + 1) * TimeSpan.second
    }
}
