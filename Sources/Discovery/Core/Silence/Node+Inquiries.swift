/// Sends inquiries, and answers those of other nodes.
extension Node {
    /// How long a node goes on checking after it was asked: a little over the longest round.
    private static let dutyTime = roundMax + 2 * Duration.second

    /// Asks the panel. If the instance is silent to this node, all other nodes are told so.
    mutating func inquire(about index: Int, at now: Int64) {
        let panel = isSuspected(index, at: now) ? roster.members : panel(of: index).members
        enqueue(index, for: panel, hasNews: false)
    }

    /// Called when this node would testify differently. Whoever cares asks again at once.
    mutating func announceFindings(of index: Int, at now: Int64) {
        if suspicions[index] != nil { checks.scheduleReview(index, at: now, now: now) }
        if suspicions[index] != nil || now < checks[index].askedUntil {
            enqueue(index, for: roster.members, hasNews: true)
        }
    }

    private mutating func enqueue(_ index: Int, for members: [Roster.Member], hasNews: Bool) {
        for peer in cluster.peers.indices where cluster.peers[peer].isReachable {
            let address = cluster.peers[peer].address
            guard members.contains(where: { $0.isWitness && $0.address == address }) else {
                continue
            }
            cluster.peers[peer].inquiries.append(index, hasNews: hasNews)
        }
    }

    private func isSuspected(_ index: Int, at now: Int64) -> Bool {
        guard suspicions[index] != nil else { return false }
        return checks[index].isOutBySilence
            || testimony(on: index, since: .min, at: now).findings.contains(.silent)
    }

    /// One message per peer is under way at a time.
    mutating func sendInquiries(to peer: Int, at now: Int64) {
        guard cluster.peers[peer].inquiries.isReady else { return }
        let address = cluster.peers[peer].address
        var (inquiries, items, size): ([Inquiry], [InquiryQueue.Flight.Item], _) = ([], [], 0)
        while size < cluster.settings.batchBytesMax, items.count < cluster.settings.batchCountMax,
            let (index, hasNews) = cluster.peers[peer].inquiries.popFirst()
        {
            guard let entry = checks.entries[index] else { continue }
            let isAsked =
                suspicions[index] != nil
                && panel(of: index).members.contains { $0.address == address }
            let since = isAsked ? recentSince(index) : nil
            var inquiry = Inquiry(
                key: registry.instance(at: entry.slot).key, signature: entry.signature)
            inquiry.ageMax = since.map { max(0, now - $0) }
            (inquiry.isSuspected, inquiry.hasNews) = (isSuspected(index, at: now), hasNews)
            inquiries.append(inquiry)
            items.append(.init(index: index, created: entry.created, since: since))
            size += inquiry.key.packed.count + 32
        }
        if items.isEmpty { return }
        let call = call(peer, .inquiries(inquiries))
        cluster.peers[peer].inquiries.flight = .init(call: call, sent: now, items: items)
    }

    mutating func take(
        _ testimonies: [Testimony], to flight: InquiryQueue.Flight, from peer: Int, at now: Moment
    ) {
        for testimony in testimonies.prefix(flight.items.count)
        where Int(testimony.inquiry) < flight.items.count {
            let item = flight.items[Int(testimony.inquiry)]
            guard let since = item.since, suspicions[item.index] != nil,
                checks.entries[item.index]?.created == item.created
            else { continue }
            suspicions[item.index]?.add(
                .init(
                    witness: cluster.peers[peer].address, testimony: testimony, asked: flight.sent,
                    since: since))
            weigh(item.index, at: now)
        }
    }

    // MARK: Answering

    mutating func testify(_ inquiries: [Inquiry], at now: Int64) -> [Testimony] {
        var testimonies: [Testimony] = []
        for (position, inquiry) in inquiries.enumerated() {
            guard var testimony = answer(inquiry, at: now) else { continue }
            testimony.inquiry = UInt32(position)
            testimonies.append(testimony)
        }
        return testimonies
    }

    private mutating func answer(_ inquiry: Inquiry, at now: Int64) -> Testimony? {
        guard let slot = registry.find(inquiry.key.packed.span), let index = checks.index(of: slot),
            checks[index].signature == inquiry.signature
        else { return inquiry.ageMax == nil ? nil : Testimony() }
        if inquiry.isSuspected {
            suspect(index, at: now)
            // The client may renew here, outside its zone, and that zone may have missed it.
            let age = leases.silence(of: slot, at: now)
            if leases.isHeardHere(slot), checks[index].checks.contains(where: { age < $0.ttl }) {
                tellRenewal(slot, from: .client, at: now)
            }
        }
        if inquiry.hasNews, suspicions[index] != nil {
            checks.scheduleReview(index, at: now, now: now)
        }
        guard let ageMax = inquiry.ageMax else { return nil }
        let panel = panel(of: index)
        if panel.isHearsay { return Testimony() }
        checks.update(index) { $0.askedUntil = now + Node.dutyTime }
        guard panel.includes(cluster.id) else { return hearsay(on: index, at: now) }
        if !checks.isReviewScheduled(index) {
            checks.scheduleReview(index, at: now + Node.dutyTime, now: now)
        }
        let since = max(now.subtractingSaturated(ageMax), leases.listeningSince)
        serveAsWitness(index, since: since, at: now)
        return testimony(on: index, since: since, at: now)
    }

    mutating func serveAsWitness(_ index: Int, since: Int64, at now: Int64) {
        if checks[index].progress.isEmpty { checks.start(index, due: now, now: now) }
        requireRuns(of: index, since: since, at: now)
    }

    /// What this node finds by itself. Heartbeats that other nodes have passed on count too.
    func testimony(on index: Int, since: Int64, at now: Int64) -> Testimony {
        let entry = checks[index]
        var testimony = Testimony()
        testimony.outFor = entry.outSince.map { now - $0 }
        for (position, check) in entry.checks.enumerated() {
            let progress = entry.progress.isEmpty ? nil : entry.progress[position]
            var (finding, reason) = (progress?.finding ?? .unable, progress?.reason ?? "")
            if check.kind != .ttl {
                if progress?.began ?? since < since { testimony.isRecent = false }
                // A result from before a stop of this node may be hours old.
                if progress?.began ?? now < leases.listeningSince { finding = .pending }
            } else if leases.silence(of: entry.slot, at: now) < check.interval {
                finding = .passing
            } else if progress != nil, now - leases.listeningSince >= check.interval {
                (finding, reason) = (.silent, "\(check.subject) \(Node.expiry(of: check.interval))")
            } else {
                finding = .unable
            }
            if finding == .silent, testimony.reason.isEmpty {
                testimony.reason = Array(reason.utf8.prefix(Node.reasonBytesMax))
            }
            testimony.findings.append(finding)
        }
        return testimony
    }

    /// What the witnesses have told this node, for a node that reaches none of them.
    private mutating func hearsay(on index: Int, at now: Int64) -> Testimony {
        suspect(index, at: now)
        guard let suspicion = suspicions[index], !suspicion.findings.isEmpty else {
            return Testimony(findings: checks[index].checks.map { _ in .pending }, isRecent: false)
        }
        let entry = checks[index]
        let isDecided =
            suspicion.agreement.map { $0.isConfirmed && entry.isOutBySilence }
            ?? !entry.hasUnconfirmedEvidence
        var testimony = Testimony(
            findings: suspicion.findings, isRecent: isDecided,
            reason: suspicion.agreement?.reason ?? [])
        testimony.outFor = entry.outSince.map { now - $0 }
        return testimony
    }
}
