import DiscoveryCore

/// Reads poll and polls. env and appid are required. A zone narrows the answer. hostname is not
/// needed. (bilibili nodes require it, and confuse two polls with the same one.)
extension RequestReader {
    func poll(_ hold: TimeSpan, _ batch: inout Batch) throws(Rejection) -> Query {
        let env = try fields.required(.env, limits)
        let appid = try fields.required(.appid, limits)
        let zone = try fields.optional(.zone, limits)
        let latest = try timestamp(at: fields.first(.latest))
        return Query(
            .apps(ask(env, appid, latest: latest, in: &batch), .init(zone: copy(zone, to: &batch))),
            wait: .init(
                hold: hold, consumer: consumer(&batch),
                options: .needsInstance.union(.mayBeRounded)))
    }

    /// Lets the read of one app wait like a poll. Its client takes an empty list for a list.
    /// `known`: nil leaves the read as it is.
    func waiting(_ read: Query, since known: Int64?, for hold: TimeSpan, _ batch: inout Batch)
        -> Query
    {
        guard let known else { return read }
        batch.askedApps[batch.askedApps.count - 1].latest = known
        return Query(
            read.scope, wait: .init(hold: hold, consumer: consumer(&batch), options: .emptyIsChange)
        )
    }

    /// A client that keeps the timestamp in a double may write it with an exponent.
    private func timestamp(at range: ByteRange) throws(Rejection) -> Int64 {
        do throws(Rejection) {
            return try fields.number(.latest, at: range)
        } catch {
            let rounded = Double(String(decoding: array(range), as: UTF8.self))
            guard let latest = rounded.flatMap(Int64.init(exactly:)), latest > 1 << 53 else {
                throw error
            }
            return latest
        }
    }

    /// A hostname that is too long or odd counts as none, because no answer depends on it.
    private func consumer(_ batch: inout Batch) -> ByteRange {
        let range = fields.first(.hostname)
        let isSound =
            range.count <= limits.keyBytesMax
            && KeyField.isSound(fields.bytes.span.extracting(range.range))
        return isSound ? copy(range, to: &batch) : .empty
    }

    mutating func polls(_ hold: TimeSpan, _ batch: inout Batch) throws(Rejection) -> Query {
        let env = try fields.required(.env, limits)
        let zone = try fields.optional(.zone, limits)
        let valueCount = try readApps()
        let appCount = items.count
        let first = batch.askedApps.count
        clearDuplicates()
        // `items` is needed for the timestamps too, so the applications are put into the batch
        // first. Duplicates are empty, and stay there until each application has its timestamp.
        for item in items {
            let app = item.isEmpty ? .empty : pack([env, item], to: &batch)
            batch.askedApps.append(AskedApp(app: app, latest: 0))
        }
        if !fields.first(.cursor).isEmpty { try readCursors(appCount, first, &batch) }
        try readTimestamps(appCount, first, &batch)
        // Clients that send their list as one comma-joined value replace all they know.
        let options: Query.Wait.Options =
            valueCount == 1 && appCount > 1
            ? .includesUnchanged.union(.mayBeRounded) : .mayBeRounded
        return Query(
            .apps(first..<batch.askedApps.count, .init(zone: copy(zone, to: &batch))),
            wait: .init(hold: hold, consumer: consumer(&batch), options: options))
    }

    private mutating func readCursors(
        _ appCount: Int, _ first: Int, _ batch: inout Batch
    ) throws(Rejection) {
        try fields.list(.cursor, into: &items, countMax: limits.appsMax)
        guard items.count == appCount else {
            throw Rejection(
                "cursor must be given once per appid, as 0 if there is none: got \(items.count) "
                    + "for \(appCount) appids")
        }
        for (offset, item) in items.enumerated() {
            batch.askedApps[first + offset].cursor = Cursor(
                fields.bytes.span.extracting(item.range))
        }
    }

    /// Reads one timestamp per application. Empty values do not count, as on bilibili nodes.
    private mutating func readTimestamps(
        _ appCount: Int, _ first: Int, _ batch: inout Batch
    ) throws(Rejection) {
        try fields.list(.latest, into: &items, countMax: limits.appsMax)
        guard items.count == appCount else {
            throw Rejection(
                "latest_timestamp must be given once per appid: got \(items.count) for \(appCount) "
                    + "appids")
        }
        var place = first
        for (offset, item) in items.enumerated() {
            let latest = try timestamp(at: item)
            if batch.askedApps[first + offset].app.isEmpty { continue }
            batch.askedApps[place] = batch.askedApps[first + offset]
            batch.askedApps[place].latest = latest
            place += 1
        }
        batch.askedApps.removeLast(batch.askedApps.count - place)
    }

    /// How long a request is held. A client may ask for less by `Prefer: wait`, and in milliseconds
    /// by `x1-bmspy-timeout`. The request then ends 20 ms before that time-out, as on bilibili
    /// nodes. A time-out that is not a number above 0 is ignored.
    func hold(_ header: Span<UInt8>?, _ wait: Wait?) -> TimeSpan {
        var hold = settings.pollHold
        if let wait { hold = min(hold, wait.seconds * TimeSpan.second) }
        guard let header, case .value(let given) = WholeNumber.read(header), given > 0 else {
            return hold
        }
        let milliseconds = given >= 20 ? given - 20 : given
        return milliseconds >= hold / TimeSpan.millisecond
            ? hold : milliseconds * TimeSpan.millisecond
    }
}
