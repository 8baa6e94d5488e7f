extension Registry {
    subscript(slot: Slot) -> Instance { slots[slot] }

    func isVacant(_ app: AppIndex) -> Bool {
        let key = apps[Int(app)].key.packed
        return findApp(key.span) != app
    }

    func find(_ key: InstanceKey) -> Slot? { find(key.packed.span) }

    func instance(_ key: InstanceKey) -> Instance? { find(key).map { self[$0] } }

    func app(of slot: Slot) -> AppIndex { slots[Int(slot)].app }

    /// How many other instances of the app take traffic.
    func upCount(beside slot: Slot) -> Int {
        apps[Int(app(of: slot))].count(in: nil, InstanceStatus.up.mask)
            - (self[slot].status == .up ? 1 : 0)
    }

    /// Whether the app of a packed instance key has instances in the key's zone.
    func hasSiblings(of key: Span<UInt8>) -> Bool {
        guard let app = findApp(key.extracting(0..<PackedKey.end(of: 2, in: key))) else {
            return false
        }
        let zone = apps[Int(app)].zoneIndex(key.extracting(PackedKey.field(2, of: key).range))
        return zone.map { apps[Int(app)].zones[$0].count > 0 } ?? false
    }

    /// The keys of all drains and traffic rules.
    var ruleKeys: [InstanceKey] { traffic.rules.all.map(\.record.key) }

    /// The occupied slots, in ascending order.
    var allSlots: [Slot] {
        slots.indices.filter { slots[$0].instance != nil }.map { Slot(UInt32($0)) }
    }

    /// What is shown of an application that has no instances, and may not exist.
    func emptyView(of key: AppKey, at now: Instant) -> AppView {
        AppView(
            app: key, latest: emptyLatest, zones: [], env: nil, schedule: nil,
            filter: nil, statuses: InstanceStatus.up.mask, made: now,
            attachment: makeAttachment?(0))
    }

    func makeView(
        _ app: AppIndex, zone: [UInt8]?, statuses: UInt8, env: [UInt8]?, at now: Instant
    ) -> AppView {
        let application = apps[Int(app)]
        let groups = application.zones.filter { zone == nil || $0.name == zone }
        let zones = groups.map {
            AppView.Zone($0, statuses: statuses) { slots[Int($0)].renewed }
        }
        return AppView(
            app: application.key, latest: application.latest(in: zone), zones: zones, env: env,
            schedule: application.schedule, filter: zone, statuses: statuses, made: now,
            byteCount: groups.reduce(0) { $0 + $1.byteCount },
            cursor: cursor(of: app, zone: zone, statuses: statuses),
            attachment: makeAttachment?(groups.reduce(0) { $0 + $1.count }))
    }

    /// Brings the instances that the batch renews into the processor's cache.
    ///
    /// A renewal follows five pointers, and waits for memory at each. In these short loops the
    /// processor follows those of many renewals at once, which saves 2 % of the loop's time.
    mutating func prefetchRenewed(in batch: borrowing Batch) {
        var found = InlineArray<64, UInt32>(repeating: 0)
        var next = 0
        while next < batch.inputs.count, !slots.isEmpty {
            var count = 0
            while next < batch.inputs.count, count < found.count {
                if case .requested(_, .renew(let renewal)) = batch.inputs[next] {
                    found[count] = hash(batch.bytes.span.extracting(renewal.key.range))
                    count += 1
                }
                next += 1
            }
            for index in 0..<count { found[index] = table.find(found[index]) { _ in true } ?? 0 }
            for index in 0..<count {
                guard let instance = slots[Int(found[index])].instance else { continue }
                prefetched ^= (instance.key.packed.last ?? 0) ^ (instance.shown.packed.last ?? 0)
            }
        }
    }
}
