import DiscoveryCore

/// Reads the questions of Prometheus. Each parameter narrows the answer, and none is required.
extension RequestReader {
    mutating func targetQuery() throws(Rejection) -> TargetQuery {
        var query = TargetQuery()
        query.env = array(try fields.optional(.env, limits))
        query.zone = array(try fields.optional(.zone, limits))
        query.scheme = array(try fields.optional(.scheme, limits))
        try fields.list(.appid, into: &items, countMax: limits.appsMax)
        for item in items { try fields.check(.appid, item, bytesMax: limits.keyBytesMax) }
        query.appids = items.map { array($0) }
        return query
    }

    /// One app in one env is read like any fetch, with the ACL of that app. Every other question
    /// goes through the whole registry, and so does one for the nodes, which every env has.
    func input(for query: TargetQuery, _ id: RequestID, _ batch: inout Batch) -> Input {
        guard !query.env.isEmpty, query.appids.count == 1, query.appids[0] != Node.nodesAppID,
            let app = AppKey(env: query.env, appid: query.appids[0])
        else { return .fetchedAll(id) }
        let key = ByteRange(start: batch.bytes.count, count: app.packed.count)
        batch.bytes += app.packed
        batch.askedApps.append(AskedApp(app: key, latest: 0))
        let statuses = InstanceStatus.up.mask | InstanceStatus.waiting.mask
        return .fetchedMany(
            id,
            FetchMany(first: batch.askedApps.count - 1, count: 1, zone: .empty, statuses: statuses))
    }
}
