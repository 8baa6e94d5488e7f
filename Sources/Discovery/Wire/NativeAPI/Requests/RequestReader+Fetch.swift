import DiscoveryCore

/// Reads fetch, fetchs and balance. All require env and appid, and balance also a zone.
extension RequestReader {
    func fetch(_ batch: inout Batch) throws(Rejection) -> Query {
        let env = try fields.required(.env, limits)
        let appid = try fields.required(.appid, limits)
        let zone = try fields.optional(.zone, limits)
        let statuses = try statusMask()
        let filter = Query.Filter(
            zone: copy(zone, to: &batch), statuses: statuses, needsRenewalTimes: true)
        return Query(.apps(ask(env, appid, in: &batch), filter))
    }

    func balance(_ batch: inout Batch) throws(Rejection) -> (Query, zone: [UInt8]) {
        let env = try fields.required(.env, limits)
        let appid = try fields.required(.appid, limits)
        let zone = try fields.required(.zone, limits)
        return (Query(.apps(ask(env, appid, in: &batch))), array(zone))
    }

    mutating func fetchMany(_ batch: inout Batch) throws(Rejection) -> Query {
        let env = try fields.required(.env, limits)
        let zone = try fields.optional(.zone, limits)
        let statuses = try statusMask()
        try readApps()
        clearDuplicates()
        let first = batch.askedApps.count
        for item in items where !item.isEmpty {
            batch.askedApps.append(
                AskedApp(app: pack([env, item], to: &batch), latest: 0))
        }
        let filter = Query.Filter(
            zone: copy(zone, to: &batch), statuses: statuses, needsRenewalTimes: true)
        return Query(.apps(first..<batch.askedApps.count, filter))
    }

    /// The statuses that are asked for, as bits: 1 up, 2 waiting. Other bits are ignored, as on
    /// bilibili nodes.
    private func statusMask() throws(Rejection) -> UInt8 {
        if fields.first(.status).isEmpty { return InstanceStatus.up.mask }
        let value = try fields.number(.status)
        guard value > 0, value & 3 != 0 else {
            throw Rejection("status must be 1 (up), 2 (waiting) or 3 (both), got \(value)")
        }
        return UInt8(truncatingIfNeeded: value & 3)
    }

    /// Reads the applications into `items`. Returns how many parameters they were sent in.
    @discardableResult
    mutating func readApps() throws(Rejection) -> Int {
        let valueCount = try fields.list(.appid, into: &items, countMax: limits.appsMax)
        if items.isEmpty { throw Rejection(FieldName.appid.missing) }
        for item in items { try fields.check(.appid, item, bytesMax: limits.keyBytesMax) }
        return valueCount
    }

    /// Empties each range in `items` that holds the same name as an earlier one.
    mutating func clearDuplicates() {
        if items.count < 2 { return }
        names.removeAll()
        let bytes = fields.bytes
        for index in items.indices {
            let name = bytes.span.extracting(items[index].range)
            let hash = UInt32(truncatingIfNeeded: ByteHash.common.wide(name))
            let earlier = names.find(hash) {
                bytes.span.extracting(items[Int($0)].range).holdsSame(as: name)
            }
            if earlier == nil { names.insert(UInt32(index), hash) } else { items[index] = .empty }
        }
    }
}
