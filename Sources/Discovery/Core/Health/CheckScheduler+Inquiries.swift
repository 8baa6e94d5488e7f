/// Makes inquiries, and responds to those of other nodes.
extension CheckScheduler {
    /// How long a node goes on checking after it was asked: a little over the longest round.
    private static let dutyTime = roundMax + 2 * Duration.second

    @inline(__always)
    var hasInquiries: Bool { !inquiries.isEmpty }

    /// Asks the panel. If the instance is silent to this node, all other nodes hear of that.
    mutating func inquire(about index: Int, _ heartbeats: Heartbeats, at now: Instant) {
        let isSuspected = isSuspected(index, heartbeats, at: now)
        enqueue(index, for: isSuspected ? roster.members : panel(of: index).members, hasNews: false)
    }

    /// Called when this node would testify differently. Whoever cares asks again at once.
    mutating func announceFindings(of index: Int, at now: Instant) {
        if suspicions[index] != nil { table.scheduleReview(index, at: now, now: now) }
        if suspicions[index] != nil || now < table[index].askedUntil {
            enqueue(index, for: roster.members, hasNews: true)
        }
    }

    private mutating func enqueue(_ index: Int, for members: [Roster.Member], hasNews: Bool) {
        for member in members where member.isWitness && member.id != id {
            let queue = inquiries.firstIndex { $0.peer == member.address } ?? inquiries.count
            if queue == inquiries.count { inquiries.append(InquiryQueue(peer: member.address)) }
            inquiries[queue].append(index, hasNews: hasNews)
        }
    }

    private func isSuspected(_ index: Int, _ heartbeats: Heartbeats, at now: Instant) -> Bool {
        guard suspicions[index] != nil else { return false }
        return table[index].isOutBySilence
            || testimony(on: index, since: .min, heartbeats, at: now).findings.contains(.silent)
    }

    /// The next message for the peer; nil if there is none, or one is under way. `takeTestimonies`
    /// or `dropInquiries` must follow.
    mutating func nextInquiries(
        to peer: String, _ limits: ClusterSettings, _ heartbeats: Heartbeats, at now: Instant
    ) -> [Inquiry]? {
        guard let queue = inquiries.firstIndex(where: { $0.isReady && $0.peer == peer }) else {
            return nil
        }
        var (message, items, size): ([Inquiry], [InquiryQueue.Flight.Item], _) = ([], [], 0)
        while size < limits.batchBytesMax, items.count < limits.batchCountMax,
            let (index, hasNews) = inquiries[queue].popFirst()
        {
            guard let entry = table.entries[index] else { continue }
            let isAsked =
                suspicions[index] != nil && panel(of: index).members.contains { $0.address == peer }
            let since = isAsked ? recentSince(index, heartbeats) : nil
            var inquiry = Inquiry(key: entry.key, signature: entry.signature)
            inquiry.ageMax = since.map { max(0, now - $0) }
            inquiry.isSuspected = isSuspected(index, heartbeats, at: now)
            inquiry.hasNews = hasNews
            message.append(inquiry)
            items.append(.init(index: index, created: entry.created, since: since))
            size += inquiry.key.packed.count + 32
        }
        if !items.isEmpty { inquiries[queue].flight = .init(sent: now, items: items) }
        inquiries.removeAll(where: \.isIdle)
        return items.isEmpty ? nil : message
    }

    /// Called when the peer is unreachable, or gone.
    mutating func dropInquiries(to peer: String) { inquiries.removeAll { $0.peer == peer } }

    mutating func takeTestimonies(
        _ testimonies: [Testimony], from peer: String, _ heartbeats: Heartbeats, in step: inout Step
    ) {
        guard let queue = inquiries.firstIndex(where: { $0.peer == peer }),
            let flight = inquiries[queue].flight.take()
        else { return }
        inquiries.removeAll(where: \.isIdle)
        for testimony in testimonies.prefix(flight.items.count)
        where Int(testimony.inquiry) < flight.items.count {
            let item = flight.items[Int(testimony.inquiry)]
            guard let since = item.since, suspicions[item.index] != nil,
                table.entries[item.index]?.created == item.created
            else { continue }
            suspicions[item.index]?.add(
                .init(witness: peer, testimony: testimony, asked: flight.sent, since: since))
            weigh(item.index, heartbeats, in: &step)
        }
    }

    // MARK: Responding

    /// `slot`: that of the inquiry's instance, if it is here.
    mutating func testify(
        _ inquiry: Inquiry, about slot: Slot?, _ heartbeats: Heartbeats, at now: Instant
    ) -> Testimony? {
        guard let slot, let index = table.index(of: slot),
            table[index].signature == inquiry.signature
        else { return inquiry.ageMax == nil ? nil : Testimony() }
        if inquiry.isSuspected {
            suspect(index, at: now)
            // The client may renew here, outside its zone, and that zone may have missed it.
            if table[index].isWithinTTL(heartbeats, at: now) {
                if !heartbeats.checkAges(of: slot, at: now).isEmpty {
                    request(.replicate(slot))
                } else if heartbeats[slot].isHere {
                    request(.replicateHeartbeat(slot))
                }
            }
        }
        if inquiry.hasNews, suspicions[index] != nil {
            table.scheduleReview(index, at: now, now: now)
        }
        guard let ageMax = inquiry.ageMax else { return nil }
        let panel = panel(of: index)
        if panel.isHearsay { return Testimony() }
        table.update(index) { $0.askedUntil = now + Self.dutyTime }
        guard panel.includes(id) else { return hearsay(on: index, at: now) }
        if !table.isReviewScheduled(index) {
            table.scheduleReview(index, at: now + Self.dutyTime, now: now)
        }
        let since = max(now.subtractingSaturated(ageMax), heartbeats.listeningSince)
        serveAsWitness(index, since: since, at: now)
        return testimony(on: index, since: since, heartbeats, at: now)
    }

    mutating func serveAsWitness(_ index: Int, since: Instant, at now: Instant) {
        if table[index].progress.isEmpty { table.start(index, due: now, now: now) }
        requireRuns(of: index, since: since, at: now)
    }

    /// What this node finds by itself. Heartbeats that other nodes have passed on count too.
    func testimony(on index: Int, since: Instant, _ heartbeats: Heartbeats, at now: Instant)
        -> Testimony
    {
        let entry = table[index]
        var testimony = Testimony()
        testimony.outFor = entry.outSince.map { now - $0 }
        for (position, check) in entry.checks.enumerated() {
            let progress = entry.progress.isEmpty ? nil : entry.progress[position]
            var (finding, reason) = (progress?.finding ?? .unable, progress?.reason ?? .none)
            if check.kind != .ttl {
                if progress?.began ?? since < since { testimony.isRecent = false }
                // A result from before a pause of this node may be hours old.
                if progress?.began ?? now < heartbeats.listeningSince { finding = .pending }
            } else if heartbeats.age(of: entry.slot, check: position, at: now) < check.interval {
                finding = .passing
            } else if progress != nil, now - heartbeats.listeningSince >= check.interval {
                (finding, reason) = (.silent, .expired(check))
            } else {
                finding = .unable
            }
            if finding == .silent, testimony.reason == .none { testimony.reason = reason }
            testimony.findings.append(finding)
        }
        return testimony
    }

    /// What the witnesses have said to this node, for a node that reaches none of them.
    private mutating func hearsay(on index: Int, at now: Instant) -> Testimony {
        suspect(index, at: now)
        let entry = table[index]
        guard let suspicion = suspicions[index], !suspicion.findings.isEmpty else {
            return Testimony(findings: entry.checks.map { _ in .pending }, isRecent: false)
        }
        let isDecided =
            suspicion.agreement.map { $0.isConfirmed && entry.isOutBySilence }
            ?? !entry.hasUnconfirmedEvidence
        var testimony = Testimony(
            findings: suspicion.findings, isRecent: isDecided,
            reason: suspicion.agreement?.reason ?? .none)
        testimony.outFor = entry.outSince.map { now - $0 }
        return testimony
    }
}
